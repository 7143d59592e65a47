#include "node/control/messages/send_back.h"

#include <algorithm>
#include <deque>
#include <set>

#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/publish_holds.h"
#include "node/clients/rights.h"
#include "node/clients/topic_rights.h"
#include "node/control/messages/dead_letter_batches.h"
#include "node/control/messages/queue_work.h"
#include "node/control/messages/send_back_report.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// A row of list_dead_letters.
struct ListedLetter {
  std::string id, queue, exchange, routing_key;
  std::int64_t bytes{0};
  int attempts{0};  ///< the calls that may have sent it
};

struct LeaderAnswer {
  std::deque<ListedLetter> letters;
  json::object result;
};

/// Receives the answer to a call that this node makes itself.
class LeaderAnswerSink final : public transport::CallSink {
 public:
  explicit LeaderAnswerSink(std::function<void(Result<LeaderAnswer>)> then)
      : then_(std::move(then)) {}

  bool row(const json::object& row) override {
    letters_.push_back({text_in(row, "id"), text_in(row, "queue"), text_in(row, "exchange"),
                        text_in(row, "routing_key"), integer_in(row, "payload_bytes")});
    return true;
  }
  void done(const json::value& result) override {
    if (!result.is_object()) return fail(Errc::internal, "the queue's node gave no answer");
    if (then_)
      std::exchange(then_, nullptr)(LeaderAnswer{std::move(letters_), result.get_object()});
  }
  void on_failure(const Error& error) override {
    if (then_) std::exchange(then_, nullptr)(error);
  }
  bool closed() const override { return !then_; }
  Millis deadline_ms() const override { return 0; }
  const transport::PeerIdentity& peer() const override { return peer_; }

 private:
  std::function<void(Result<LeaderAnswer>)> then_;
  std::deque<ListedLetter> letters_;
  transport::PeerIdentity peer_;
};

/// The user must be allowed to fill the queue, and to publish what the message will claim to be.
Result<void> may_send_back(const AdminCall& call, const access::Identity& user,
                           const ListedLetter& letter) {
  using access::Permission;
  using access::ResourceKind;
  const std::string vhost = call.vhost();
  auto& rights = call.broker().access();
  auto may = rights.require(user, vhost, Permission::read, ResourceKind::queue, call.text("name"));
  if (may) may = rights.require(user, vhost, Permission::write, ResourceKind::queue, letter.queue);
  if (may)
    may = rights.require(user, vhost, Permission::write, ResourceKind::exchange, letter.exchange);
  if (!may) return may;
  if (!rights.has_tag(user, "administrator")) {
    const auto& catalogue = call.broker().catalogue();
    const auto* exchange = catalogue.find_exchange(vhost, letter.exchange);
    if (exchange != nullptr && exchange->internal)
      return make_error(Errc::permission_denied, "the exchange is internal");
    if (const auto* queue = catalogue.find_queue(vhost, letter.queue))
      may = broker::may_use_queue(call.broker(), {user}, *queue);
    if (!may) return may;
  }
  return broker::may_forward_topics(call.broker(), {user}, vhost, letter.exchange,
                                    letter.routing_key);
}

/// One request. It lists a batch, decides about each message, sends the chosen ones, and repeats.
/// Owner: the callback that it waits for.
class SendBack : public std::enable_shared_from_this<SendBack> {
 public:
  SendBack(AdminCall call, std::optional<access::Identity> user, metadata::QueueUid uid,
           std::vector<std::string> ids)
      : call_(std::move(call)),
        user_(std::move(user)),
        uid_(uid),
        ids_(std::move(ids)),
        total_(std::ssize(ids_)) {}

  void go_on() {
    call_.node.loop().background_tasks().add(kSendBackMethod,
                                             [self = shared_from_this()] { return self->step(); });
  }

 private:
  static constexpr Millis kRetryPause = 200, kRetryingMax = 30'000;
  static constexpr Millis kMeasuringMax = 10'000, kProgressEvery = 500;

  /// The room that a target has below its length limits.
  struct Room {
    std::int64_t messages{INT64_MAX}, bytes{INT64_MAX};
    bool used{false};  ///< since it was measured
  };

  /// Returns false when it has begun to wait, or has answered.
  bool step() {
    if (listed_.empty() && chosen_.empty() && in_doubt_.empty() && at_end_) return finish({});
    if (!call_.app_runs()) return finish("the broker on this node has stopped");
    if (call_.broker().catalogue().find_queue(uid_) == nullptr)
      return finish("the dead-letter queue has been deleted");
    if (call_.sink->closed()) return finish("the caller has gone");
    if (until_ != 0 && now() >= progress_at_) {
      progress_at_ = now() + kProgressEvery;
      call_.sink->row(figures());
    }
    if (!in_doubt_.empty()) return count_arrivals();
    if (!chosen_.empty() && (sending_ || listed_.empty())) return send();
    return listed_.empty() ? list() : decide(listed_.front());
  }

  bool list() {
    json::object args{{"from", from_}, {"until", until_}, {"limit", kDeadLetterBatch}};
    if (!all_) {
      json::array& ids = args["ids"].emplace_array();
      for (std::size_t i = 0; i < std::min(ids_.size(), kDeadLetterBatch); ++i)
        ids.emplace_back(ids_[i]);
    }
    return ask_leader("list_dead_letters", std::move(args), &SendBack::on_listed);
  }

  void on_listed(LeaderAnswer& answer) {
    listed_ = std::move(answer.letters);
    if (all_ && until_ == 0) total_ = integer_in(answer.result, "ready");
    until_ = integer_in(answer.result, "until");
    from_ = text_in(answer.result, "next");
    if (!all_) {
      const auto seen =
          std::clamp<std::int64_t>(integer_in(answer.result, "at"), 0, std::ssize(ids_));
      ids_.erase(ids_.begin(), ids_.begin() + seen);
      report_.add({}, LetterOutcome::missing, static_cast<std::size_t>(seen) - listed_.size());
    }
    at_end_ = all_ ? from_.empty() : ids_.empty();
  }

  bool decide(const ListedLetter& letter) {
    if (letter.queue.empty()) return count_first(LetterOutcome::no_history);
    if (user_) {
      const auto may = may_send_back(call_, *user_, letter);
      if (!may && user_->remote && access::is_pending(may.error())) {
        user_->remote->when_answered([self = shared_from_this()] { self->go_on(); });
        return false;
      }
      if (!may) return count_first(LetterOutcome::forbidden);
    }
    if (const auto found = given_up_.find(letter.queue); found != given_up_.end())
      return count_first(found->second);
    broker::Broker& broker = call_.broker();
    const auto target = broker.endpoint(call_.vhost(), letter.queue);
    if (!target || target->def().delays) return count_first(LetterOutcome::no_queue);
    if (!target->reachable()) return give_up(letter.queue, LetterOutcome::unreachable);
    if (broker.alarms().any() || broker.alarms().holds().holds_moves_to(target->def()))
      return give_up(letter.queue, LetterOutcome::blocked);
    const auto room = rooms_.find(letter.queue);
    return room == rooms_.end() ? measure(*target) : choose_first(room->second);
  }

  bool choose_first(Room& room) {
    ListedLetter& letter = listed_.front();
    if (room.messages < 1 || room.bytes < letter.bytes) {
      // The target's consumers may make room while the chosen messages are sent.
      return room.used ? send() : give_up(letter.queue, LetterOutcome::full);
    }
    room = {room.messages - 1, room.bytes - letter.bytes, !dry_run_};
    if (dry_run_) return count_first(LetterOutcome::sent);
    chosen_.push_back(std::move(letter));
    listed_.pop_front();
    return true;
  }

  bool count_first(LetterOutcome outcome) {
    report_.add(listed_.front().queue, outcome);
    listed_.pop_front();
    return true;
  }

  /// The target gets no further message, because that would overtake one that stays.
  bool give_up(const std::string& target, LetterOutcome why) {
    given_up_.emplace(target, why);
    return true;
  }

  /// A full queue would drop its oldest message or dead-letter the new one, so it is asked first.
  bool measure(broker::QueueEndpoint& target) {
    const std::string name = target.def().name;
    const auto settings =
        broker::effective_settings(target.def(), call_.broker().policies_for(target.def()));
    const Room limit{settings.max_length.value_or(INT64_MAX),
                     settings.max_length_bytes.value_or(INT64_MAX)};
    if (!settings.max_length && !settings.max_length_bytes) {
      rooms_[name] = limit;
      return true;
    }
    const auto waiting = std::make_shared<std::shared_ptr<SendBack>>(shared_from_this());
    const auto measured = [waiting, name, limit](const broker::Asked<broker::QueueStats>& stats) {
      const auto self = std::exchange(*waiting, nullptr);
      if (!self) return;
      if (stats.error != broker::QueueError::none) self->give_up(name, LetterOutcome::unreachable);
      self->rooms_[name] = {limit.messages - static_cast<std::int64_t>(stats.value.ready),
                            limit.bytes - static_cast<std::int64_t>(stats.value.ready_bytes)};
      self->go_on();
    };
    target.ask_stats(measured);
    call_.node.loop().want_turn();
    if (*waiting)
      later(call_.node, call_.sink, kMeasuringMax, [measured] {
        measured({broker::QueueStats(), broker::QueueError::home_down});
      });
    return false;
  }

  bool send() {
    sending_ = true;
    json::object args;
    json::array& ids = args["ids"].emplace_array();
    for (ListedLetter& letter : chosen_) {
      ids.emplace_back(letter.id);
      ++letter.attempts;
    }
    return ask_leader("send_back_batch", std::move(args), &SendBack::on_sent);
  }

  void on_sent(LeaderAnswer& answer) {
    if (const auto* outcomes = answer.result["outcomes"].if_array())
      for (const json::value& name : *outcomes) {
        if (chosen_.empty() || !name.is_string()) break;
        const LetterOutcome outcome = outcome_named(name.get_string());
        const std::string& target = chosen_.front().queue;
        if (outcome == LetterOutcome::missing && chosen_.front().attempts > 1)
          in_doubt_[target].emplace_back(chosen_.front().id);
        else
          report_.add(target, outcome);
        if (outcome == LetterOutcome::refused || outcome == LetterOutcome::unreachable)
          give_up(target, outcome);
        if (outcome == LetterOutcome::unconfirmed) give_up(target, LetterOutcome::unreachable);
        chosen_.pop_front();
      }
    // The leader's time was over before it came to these.
    listed_.insert(listed_.begin(), chosen_.begin(), chosen_.end());
    chosen_.clear();
    rooms_.clear();
    sending_ = false;
  }

  /// A message that a repeated batch does not find has left with the batch whose answer was lost,
  /// or has gone to a consumer. Its target knows which.
  bool count_arrivals() {
    const auto& [target, ids] = *in_doubt_.begin();
    return ask_leader("count_sent_back",
                      {{"name", target}, {"source", static_cast<std::int64_t>(uid_)}, {"ids", ids}},
                      &SendBack::on_counted);
  }

  void on_counted(LeaderAnswer& answer) {
    const std::int64_t arrived = integer_in(answer.result, "arrived");
    const auto target = in_doubt_.extract(in_doubt_.begin());
    const std::size_t sent = std::min(static_cast<std::size_t>(arrived), target.mapped().size());
    if (sent != 0) report_.add(target.key(), LetterOutcome::sent, sent);
    report_.add({}, LetterOutcome::missing, target.mapped().size() - sent);
  }

  void give_up_counting() {
    const auto target = in_doubt_.extract(in_doubt_.begin());
    report_.add(target.key(), LetterOutcome::unconfirmed, target.mapped().size());
  }

  bool ask_leader(const char* method, json::object args, void (SendBack::*then)(LeaderAnswer&)) {
    args["vhost"] = call_.vhost();
    args.emplace("name", call_.text("name"));
    const auto answered = [self = shared_from_this(), then](Result<LeaderAnswer> answer) {
      if (!answer) return self->retry(answer.error());
      self->failing_since_.reset();
      ((*self).*then)(*answer);
      self->go_on();
    };
    handle_admin_call(call_.node, method, std::move(args),
                      std::make_shared<LeaderAnswerSink>(answered));
    return false;
  }

  /// The state is unchanged, so the next step makes the same call, perhaps to a new leader.
  void retry(const Error& error) {
    const Millis since = failing_since_.value_or(now());
    failing_since_ = since;
    const bool lasts = error.code == Errc::invalid_argument || error.code == Errc::unsupported ||
                       (error.code == Errc::not_found && !in_doubt_.empty());
    if (!lasts && now() - since < kRetryingMax)
      return later(call_.node, call_.sink, kRetryPause,
                   [self = shared_from_this()] { self->go_on(); });
    if (!in_doubt_.empty()) {
      failing_since_.reset();
      give_up_counting();
      return go_on();
    }
    if (until_ == 0) return call_.sink->fail(error);
    finish(error.text);
  }

  /// An interrupted request has a result too, so the caller and the audit log learn its figures.
  bool finish(const std::string& interruption) {
    if (sending_)
      for (const ListedLetter& letter : chosen_)
        report_.add(letter.queue, LetterOutcome::unconfirmed);
    while (!in_doubt_.empty()) give_up_counting();
    if (interruption.empty()) balance();
    json::object result = figures();
    result["finished"] = interruption.empty();
    if (!interruption.empty()) result["reason"] = interruption;
    call_.sink->done(result);
    return false;
  }

  /// With `all`, a message that leaves before its batch is listed is never seen, and one that a
  /// consumer returns meanwhile was not in the total.
  void balance() {
    const auto seen = static_cast<std::int64_t>(report_.counted());
    total_ = std::max(total_, seen);
    report_.add({}, LetterOutcome::missing, static_cast<std::uint64_t>(total_ - seen));
  }

  json::object figures() const {
    json::object result = report_.to_json();
    result["total"] = total_;
    return result;
  }

  Millis now() const { return call_.node.loop().steady_ms(); }

  const AdminCall call_;
  const std::optional<access::Identity> user_;
  const metadata::QueueUid uid_;
  const bool all_{call_.flag("all")}, dry_run_{call_.flag("dry_run")};
  std::vector<std::string> ids_;  ///< not listed yet
  std::int64_t total_;
  std::string from_;
  std::int64_t until_{0};  ///< the queue's end at the first listing; later messages stay
  bool at_end_{false}, sending_{false};
  std::deque<ListedLetter> listed_, chosen_;
  std::map<std::string, json::array> in_doubt_;  ///< the ids for count_arrivals(), by target
  std::map<std::string, Room> rooms_;
  std::map<std::string, LetterOutcome> given_up_;  ///< only queues that exist
  SendBackReport report_;
  Millis progress_at_{0};
  std::optional<Millis> failing_since_;
};

/// Returns the distinct ids of the call in the order of the queue, or none for `all`.
Result<std::vector<std::string>> chosen_letter_ids(const AdminCall& call, metadata::QueueUid uid) {
  constexpr std::size_t kIdsMax = 1'000;
  const json::value* given = call.args.if_contains("ids");
  if (call.flag("all") && given == nullptr) return std::vector<std::string>();
  if (call.flag("all") || given == nullptr || !given->is_array() ||
      given->get_array().size() > kIdsMax)
    return make_error(Errc::invalid_argument,
                      "name the messages: either ids, at most 1000, or all");
  std::set<std::pair<broker::Position, std::string>> sorted;
  for (const json::value& id : given->get_array()) {
    const auto position = id.is_string() ? position_of(id.get_string(), uid) : std::nullopt;
    if (!position)
      return make_error(Errc::invalid_argument,
                        fmt::format("{:.60} is not a message id", json::serialize(id)));
    sorted.emplace(*position, std::string(id.get_string()));
  }
  std::vector<std::string> ids;
  ids.reserve(sorted.size());
  for (const auto& [position, id] : sorted) ids.push_back(id);
  return ids;
}

}  // namespace

void send_back_dead_letters(const AdminCall& call, std::optional<access::Identity> user) {
  if (const auto primary = broker::check_primary(call.broker().catalogue()); !primary)
    return call.sink->fail(primary.error());
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr || def->delays)
    return call.sink->fail(Errc::not_found, fmt::format("no queue '{}' in vhost '{}'",
                                                        call.text("name"), call.vhost()));
  auto ids = chosen_letter_ids(call, def->uid);
  if (!ids) return call.sink->fail(ids.error());
  std::make_shared<SendBack>(call, std::move(user), def->uid, std::move(*ids))->go_on();
}

void add_dead_letter_methods(AdminTable& table) {
  table["list_dead_letters"] = reading(Needs::app_and_vhost, list_dead_letters);
  table["count_sent_back"] = reading(Needs::app_and_vhost, count_sent_back);
  table["send_back_batch"] = {Needs::app_and_vhost, send_back_batch, Effect::changes,
                              Awaits::nothing};
  table[kSendBackMethod] = {Needs::app_and_vhost,
                            [](AdminCall& call) { send_back_dead_letters(call, std::nullopt); },
                            Effect::changes_unless_dry_run};
}

}  // namespace warren::server
