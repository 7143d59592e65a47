#include "node/broker/broker.h"

#include "base/bytes.h"
#include "base/encoding.h"
#include "base/feature_list.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/dead_letter_route.h"
#include "node/broker/definitions/last_backup.h"
#include "node/broker/memory/definition_room.h"
#include "node/broker/turn/fan_outs.h"
#include "node/message/properties.h"
#include "node/broker/attribution.h"
#include "node/broker/object_limits.h"
#include "node/broker/deletion/plain_deletion.h"
#include "node/broker/deletion/unseen_copies.h"
#include "node/broker/fairness/fair_admission.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/owners/local_owners.h"
#include "node/broker/quotas/quotas.h"
#include "node/broker/publish_holds.h"
#include "node/broker/vhost_defaults.h"

#include <algorithm>
#include <array>
#include <iterator>

namespace warren::broker {

Broker::Broker(BrokerEnv& env, BrokerOptions options)
    : policy_choices(catalogue_, env.log()),
      env_(env),
      options_(std::move(options)),
      access_(catalogue_, options_.access),
      queues_({*this, env, env, env.log(), env.stores(), pipes_, options_.queue, options_.self, options_.queues_memory, memory(), turn_.work}) {}

void Broker::change_options(BrokerOptions now) {
  options_ = std::move(now);
  if (!catalogue_.cluster().name.empty()) options_.cluster_name = catalogue_.cluster().name;
  access_.logins().change_loopback_users(options_.access.logins.loopback_users);
}

/// A waiting task may own objects that refer to the other members.
Broker::~Broker() { turn_.work.close(); }

// ---- metadata -----------------------------------------------------------------------------------

bool binding_exists(const metadata::Catalogue& catalogue, const metadata::BindingDef& def) {
  const auto* vhost = catalogue.find_vhost(def.vhost);
  return vhost != nullptr && vhost->bindings.contains(metadata::binding_key(metadata::normalised(def))) &&
         !is_deleted(catalogue, def);
}

void Broker::apply(const metadata::Command& command, std::function<void(Result<void>)> done, const Requester& requester) {
  if (auto room = check_limits(*this, {&command, 1}); !room) return done(std::move(room));
  if (auto room = reserve_definition(*this, command); !room) return done(std::move(room));
  if (auto fits = check_against_own(command); !fits) return done(std::move(fits));
  if (decides(command)) return decide(command, std::move(done));
  if (const auto* bind = std::get_if<metadata::Bind>(&command); bind != nullptr && binding_exists(catalogue_, bind->def)) {
    // A binding that exists needs no majority, also when the majority turns out to be lost only now.
    if (env_.lacks_majority()) return done({});
    done = [this, def = bind->def, answer = std::move(done)](Result<void> result) {
      answer(!result && env_.lacks_majority() && binding_exists(catalogue_, def) ? Result<void>() : std::move(result));
    };
  }
  std::vector<metadata::Command> all{command};
  if (auto* gone = std::get_if<metadata::DeleteQueues>(&all.front()); gone != nullptr && !gone->uids.empty()) {
    end_own(gone->uids);
    if (gone->uids.empty()) return done({});
  }
  if (auto added = add_vhost_defaults(*this, all); !added) return done(std::move(added));
  holding_.add_queues(all);
  propose(std::move(all), [done = std::move(done)](std::vector<Result<void>> results) {
    for (auto& result : results)
      if (!result) return done(std::move(result));
    done({});
  }, requester);
}

void Broker::apply_all(std::vector<metadata::Command> commands, std::function<void(Result<void>)> done) {
  if (commands.empty()) return done({});
  if (auto room = check_limits(*this, commands); !room) return done(std::move(room));
  if (auto added = add_vhost_defaults(*this, commands); !added) return done(std::move(added));
  holding_.add_queues(commands);
  done = totals.queue_events.watch_copies(catalogue_, commands, wall_ms(), std::move(done));
  apply_rest(std::make_shared<std::vector<metadata::Command>>(std::move(commands)), 0, std::move(done));
}

/// The commands go in batches, so that no turn makes the lines of a whole import.
void Broker::apply_all(std::vector<metadata::Command> commands,
                       std::function<void(Result<void>)> done, const Actor& actor) {
  if (commands.empty()) return done({});
  if (auto room = check_limits(*this, commands); !room) return done(std::move(room));
  if (auto added = add_vhost_defaults(*this, commands); !added) return done(std::move(added));
  holding_.add_queues(commands);
  struct Batches : std::enable_shared_from_this<Batches> {
    Broker* broker{nullptr};
    Actor actor;
    std::vector<metadata::Command> commands;
    std::function<void(Result<void>)> done;

    void go_on(std::size_t from) {
      constexpr std::size_t kBatch = 128;
      const auto rest = std::span(commands).subspan(from);
      const auto part = rest.first(std::min(kBatch, rest.size()));
      const auto attribution = Attribution::begin(*broker, actor, part);
      // A change that has begun is completed, even if its caller goes.
      broker->apply_rest(
          std::make_shared<std::vector<metadata::Command>>(std::make_move_iterator(part.begin()),
                                                           std::make_move_iterator(part.end())),
          0,
          [self = shared_from_this(), attribution, next = from + part.size()](Result<void> result) {
            if (attribution) attribution->end(result);
            if (!result || next == self->commands.size()) return self->done(std::move(result));
            self->go_on(next);
          }, from == 0 ? actor.requester : Requester());
    }
  };
  const auto batches = std::make_shared<Batches>();
  batches->broker = this;
  batches->actor = actor;
  batches->commands = std::move(commands);
  batches->done = std::move(done);
  batches->go_on(0);
}

/// A long list goes in pieces: carrying out one entry of the log must not hold everybody up.
void Broker::apply_rest(std::shared_ptr<std::vector<metadata::Command>> all, std::size_t from,
                        std::function<void(Result<void>)> done, const Requester& requester) {
  // A binding takes a few microseconds, a queue some thirty; a policy is looked for in many queues at once.
  constexpr std::size_t kPiece = 128;
  const auto cost_of = [](const metadata::Command& command) -> std::size_t {
    if (std::holds_alternative<metadata::Bind>(command)) return 1;
    return std::holds_alternative<metadata::PutPolicy>(command) ? kPiece : 4;
  };
  std::size_t until = from;
  for (std::size_t cost = 0; until < all->size() && cost < kPiece; ++until) cost += cost_of((*all)[until]);
  std::vector<metadata::Command> piece(std::make_move_iterator(all->begin() + static_cast<std::ptrdiff_t>(from)),
                                       std::make_move_iterator(all->begin() + static_cast<std::ptrdiff_t>(until)));
  propose(std::move(piece), [this, all, until, done = std::move(done)](std::vector<Result<void>> results) mutable {
    for (auto& result : results)
      if (!result) return done(std::move(result));
    if (until == all->size()) return done({});
    apply_rest(std::move(all), until, std::move(done));
  }, requester);
}

void Broker::propose(std::vector<metadata::Command> commands, std::function<void(std::vector<Result<void>>)> done,
                     const Requester& requester) {
  const auto removals = std::ranges::count_if(commands, DebtInquiries::removes_route);
  if (removals == 0 || !has_lasting_transfers())
    return propose_unless_copies_are_unseen(*this, std::move(commands), std::move(done), requester);
  const auto all = std::make_shared<const std::vector<metadata::Command>>(std::move(commands));
  const auto go_on = [this, all, done, requester, since = steady_ms(), left = std::make_shared<std::ptrdiff_t>(removals),
                      unrouted = std::make_shared<std::uint64_t>(0)](DebtCount letters) {
    *unrouted += letters.count;
    if (--*left != 0) return;
    if (*unrouted != 0)
      return done(std::vector<Result<void>>(all->size(), make_error(Errc::unavailable,
          "dead letters that may need this exchange, binding or policy wait for a queue that takes none; nothing was changed. "
          "Let that queue take messages again (raise its limit, consume from it or start its nodes) or delete it, and try again")));
    if (!has_gone_after_delay(requester, steady_ms() - since))
      return propose_unless_copies_are_unseen(*this, *all, done, requester);
    done(std::vector<Result<void>>(all->size(), make_error(Errc::timeout, "the caller has left before the change was proposed")));
  };
  for (const metadata::Command& command : *all)
    if (DebtInquiries::removes_route(command)) queue_deleter_.inquiries().ask(command, go_on);
}

// ---- look-up ------------------------------------------------------------------------------------

VhostRuntime* Broker::vhost(std::string_view name) {
  auto found = vhosts_.find(name);
  return found == vhosts_.end() ? nullptr : found->second.get();
}

std::shared_ptr<Queue> Broker::queue(std::string_view vhost, std::string_view name) const {
  const auto* def = catalogue_.find_queue(vhost, name);
  return def == nullptr ? nullptr : queues_.queue(def->uid);
}

std::shared_ptr<QueueEndpoint> Broker::endpoint(std::string_view vhost, std::string_view name) const {
  const auto* def = catalogue_.find_queue(vhost, name);
  return def == nullptr ? nullptr : queues_.endpoint(def->uid);
}

// ---- messages -----------------------------------------------------------------------------------

Departure Broker::depart(QueueEndpoint& queue, const Delivery& message, DeathReason reason, bool tell,
                         std::span<const metadata::QueueUid> awaited) {
  const auto& def = queue.def();
  // A due message has no ticket until its route is decided, and the decision needs no new record.
  if (def.delays && !tell && message.ticket == nullptr)
    return {{}, due_targets(*this, def, message.position, message.message, due_properties(*this, def, message.message))};
  Departure way = def.delays ? holding_.route_due(def, message.position, message.message)
                             : route_dead_letter(*this, def, message.message, reason, tell, awaited);
  if (way.block) pass_restore_mark(catalogue_, message.message, way.block->data());
  if (alarms_.has_holds()) alarms_.holds().mark_held(def, way);
  return way;
}

void Broker::fed_held_queue(metadata::QueueUid source, metadata::QueueUid target) {
  alarms_.holds().note_feeder(source, target);
}

void Broker::size_changed(metadata::QueueUid uid) { alarms_.holds().size_changed(uid); }

std::size_t Broker::publish_internal(VhostRuntime& vhost, std::string_view exchange,
                                     std::span<const std::string> keys, std::string_view props,
                                     std::string_view body, std::shared_ptr<Publisher> publisher) {
  if (keys.empty() || catalogue_.cluster().site.passive()) return 0;
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(props, scan)) return 0;
  std::vector<std::string_view> extra(keys.begin() + 1, keys.end());
  std::vector<metadata::QueueUid> uids;
  vhost.router.route(exchange, keys[0], extra, scan.headers, uids, props);
  if (uids.empty()) return 0;
  PublishBatchRef batch(new PublishBatch(std::move(publisher)));
  // The firehose puts a prefix before a name. Such a key is routed whole and delivered shortened.
  const std::string_view key = std::string_view(keys[0]).substr(0, kMaxNameBytes);
  batch->block = Block::make(record_bytes(exchange.size(), key.size(), props.size(), body.size()));
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.priority = scan.priority;
  header.flags = static_cast<std::uint8_t>((scan.persistent() ? kPersistent : 0) |
                                           (scan.has_headers ? kHasHeaders : 0));
  header.timestamp_ms = static_cast<std::uint64_t>(wall_ms());
  header.expiration_ms = kNoExpiration;
  if (scan.has(amqp::kFlagExpiration))
    if (auto expiration = amqp::parse_expiration(scan.expiration)) header.expiration_ms = *expiration;
  char* at = append_record(*batch->block, header, exchange, key, props);
  if (!body.empty()) std::memcpy(at, body.data(), body.size());  // events have none
  batch->count = 1;
  const RecordRef record{0, 0};
  batch->expect();
  for (const auto uid : uids)
    if (auto target = queues_.endpoint(uid)) flow_.fan_outs().publish({*batch, uids.size()}, *target, {&record, 1});
  batch->answered();
  return uids.size();
}

std::string Broker::random_name(std::string_view prefix) {
  // 16 random bytes in url-safe base64 without padding: 22 characters.
  std::array<char, 16> raw{};
  env_.random(raw);
  return std::string(prefix) + to_base64url({raw.data(), raw.size()});
}

std::uint64_t BrokerEnv::random_below(std::uint64_t bound) {
  std::array<char, 8> raw{};
  random(raw);
  return bound == 0 ? 0 : load_be<std::uint64_t>(raw.data()) % bound;
}

// ---- deleting queues, alarms --------------------------------------------------------------------

void Broker::delete_queue(const std::shared_ptr<QueueEndpoint>& queue, DeleteIf condition, QueueDeleter::Done done) {
  flow_.fan_outs().complete(queue->def().uid);
  delete_with_debts(*this, queue, condition, std::move(done));
}

void Broker::alarms_changed() {
  clients_.alarms_changed();
  tell_alarms();
}

// ---- the loop -----------------------------------------------------------------------------------

void Broker::check_flow() {
  queues_.release_departures();
  flow_.check();
  clients_.rooms().bodies().grant_reservations();
}

void Broker::end_turn() {
  queues_.begin_pumps();
  clients_.rooms().grant();
  if (turn_.pipes_due) pipes_.pump();
  alarms_.holds().reconcile();
  queues_.go_on();
  new_term_waits.review();
  turn_.work.run_turn();
  queue_deleter_.debts().review();
  turn_.pipes_due |= clients_.rooms().deliveries().end_turn();
  if (std::exchange(turn_.pipes_due, false)) pipes_.flush();
  check_flow();
  if (queues_.take_leader_found()) flow_.release_publishers();
  flow_.begin_turn();
}

std::vector<std::uint64_t> Broker::member_ids() const {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, member] : catalogue().members()) ids.push_back(id);
  return ids;
}

bool has_lasting_transfers(const Broker& broker) { return broker.catalogue().has_flag(Feature::lasting_transfers); }
bool Broker::has_lasting_transfers() const { return broker::has_lasting_transfers(*this); }

bool Broker::has_fair_delivery_limit() const { return catalogue_.has_flag(Feature::fair_delivery_limit); }

void Broker::note_given_up(const metadata::QueueDef& def) { totals.queue_events.note_given_up(def, wall_ms()); }

bool Broker::keeps_held_letters(metadata::QueueUid uid) const { return alarms_.holds().held_letters(uid) != 0; }

void Broker::tick() {
  queues_.tick();
  new_term_waits.review();
  habit_census.tick();
  flow_.fairness().tick();
  flow_.release_publishers();
  clients_.rooms().tick();
  holding_.declare_missing_queues();
  if (!booting_) queue_deleter_.vacancies().tick();
  queue_deleter_.inquiries().tick();
  queue_deleter_.notices().tick();
  clients_.quotas().on_time();
  alarms_.holds().tick();
  clients_.owners().peer_queues.tick();
  if (ClientStateKeeper* keeper = clients_.state_keeper(); keeper != nullptr && !booting_) keeper->tick();
}

void Broker::on_time(Millis now) {
  if (queue_deleter_.due() != 0 && queue_deleter_.due() <= now) queue_deleter_.on_timer(now);
  if (const Millis due = queue_deleter_.debts().due(); due != 0 && due <= now) queue_deleter_.debts().review();
  if (Quotas& quotas = clients_.quotas(); quotas.due() != 0 && quotas.due() <= now) quotas.on_time();
  if (const Millis due = flow_.fairness().next_timer(); due != 0 && due <= now) flow_.fairness().end_turn();
  queues_.on_time(now);
}

Millis Broker::next_timer() const {
  Millis next = 0;
  for (const Millis due : {queues_.next_timer(), queue_deleter_.due(), clients_.quotas().due(), flow_.fairness().next_timer(),
                           clients_.rooms().next_timer(), queue_deleter_.debts().due()})
    if (due != 0 && (next == 0 || due < next)) next = due;
  return next;
}

}  // namespace warren::broker
