#include "tests/simulation/queues/queue_backups.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "cluster/metadata/inert.h"
#include "node/queues/contents/contents_jobs.h"
#include "node/queues/queue/returns/blame.h"

namespace warren::simulation {

using broker::ContentsStep;
using broker::Position;

namespace {

/// What has to be the same of a message in a backup and in the restored queue.
struct SavedMessage {
  std::string record;
  std::uint32_t failures{0};
  Position stream_position{0};
  Millis stream_ms{0};
  bool operator==(const SavedMessage&) const = default;
};

broker::ContentsSlice decoded(const std::string& bytes) {
  auto slice = broker::decode_slice(bytes);
  if (!slice) throw Violation{"readable", slice.error().text};
  return std::move(*slice);
}

void add_saved_messages(const std::string& bytes, std::vector<SavedMessage>& out) {
  const broker::ContentsSlice slice = decoded(bytes);
  for (broker::SliceWalk walk(slice); !walk.at_end(); walk.advance()) {
    SavedMessage& saved = out.emplace_back(SavedMessage{std::string(walk.message().record())});
    for (const auto& returned : slice.returned)
      if (returned.position == walk.position()) saved.failures = returned.failures;
    if (!slice.stream) continue;
    saved.stream_position = walk.position();
    saved.stream_ms = walk.stretch().wall_ms;
  }
}

/// The state of a copy, taken from its machine without the reader.
struct CopyState {
  std::vector<broker::Range> live;
  std::uint64_t messages{0}, bytes{0};
  std::vector<std::pair<Position, std::uint32_t>> failures;
  bool operator==(const CopyState&) const = default;
};

std::optional<CopyState> state_of(queue_logs::CopyMachine& copy, bool stream) {
  if (copy.unfinished()) return std::nullopt;
  CopyState state;
  if (stream) {
    const auto index = copy.stream();
    return CopyState{{{index->first(), index->next()}}, index->messages(), index->bytes(), {}};
  }
  if (!copy.ledger()) return state;
  const broker::Recorded& recorded = copy.ledger()->recorded();
  recorded.live.each([&](const broker::Range& range) { state.live.push_back(range); });
  state.messages = recorded.tally.count;
  state.bytes = recorded.tally.bytes;
  for (const broker::Range& range : state.live)
    for (broker::Position position = range.first; position < range.end; ++position)
      if (const auto returns = recorded.failures.find(position))
        if (const auto count = broker::blamed_count(returns->count, returns->blame); count != 0)
          state.failures.emplace_back(position, count);
  return state;
}

/// Each of these arguments would remove restored messages if the queue were not inert.
void make_inert(metadata::QueueDef& def) {
  const FieldValue one(std::int64_t{1});
  def.arguments.set(std::string(metadata::kInertArgument), FieldValue(true));
  def.arguments.set("x-max-length-bytes", one);
  if (def.type == metadata::QueueType::stream) {
    def.arguments.set("x-max-age", FieldValue(std::string("1s")));
    def.arguments.set("x-stream-max-segment-size-bytes", FieldValue(std::int64_t{500}));
    return;
  }
  for (const char* name : {"x-message-ttl", "x-expires", "x-max-length"})
    def.arguments.set(name, one);
  def.arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
  def.arguments.set("x-dead-letter-routing-key", FieldValue(std::string("q9")));
}

}  // namespace

/// Reads a slice of the source and loads one into the target, again and again.
class Queues::Backups::Transfer {
 public:
  Transfer(Backups& backups, metadata::QueueDef source, metadata::QueueDef target, Prng prng)
      : backups_(backups),
        all_(backups.all_),
        source_(std::move(source)),
        target_(std::move(target)),
        prng_(prng) {
    pause();
  }
  virtual ~Transfer() = default;

  QueueUid target() const { return target_.uid; }
  bool compared_since(Micros at) const { return ended_ || compared_at_ > at; }

 protected:
  virtual broker::ReadRequest begin_read() = 0;
  /// Returns the load that follows a read. `exact`: the source did not change during that read.
  virtual broker::LoadRequest after_read(Host& host, broker::ReadOutcome read, bool exact) = 0;
  virtual void before_load_step(Host&) {}
  /// Whether the manual allows this error to end the transfer.
  virtual bool may_end_with(const Error&) const { return false; }
  /// Returns true if it has compared the whole target with the source.
  virtual bool after_load(Host& host, const broker::LoadOutcome& loaded) = 0;

  bool is_stream() const { return source_.type == metadata::QueueType::stream; }
  static queue_logs::CopyMachine* copy_on(Host& host, QueueUid uid) {
    return queue_logs::sound_copy(*host.replica, uid);
  }
  static broker::ContentsHost parts_of(Host& host) {
    return {*host.replica, host.disc,
            [&host](QueueUid uid) { return host.broker->queues().served(uid); },
            [&host](QueueUid uid) { return copy_on(host, uid); }};
  }
  [[noreturn]] void fail(const char* invariant, const std::string& text) const {
    throw Violation{invariant, fmt::format("{} into q{}: {}", source_.name, target_.uid, text)};
  }

  Backups& backups_;
  Queues& all_;
  const metadata::QueueDef source_, target_;
  Prng prng_;
  Position loaded_{1};  ///< as the target said last

 private:
  /// Goes on in a moment, unless the host's process ends before.
  template <class F>
  void soon(Host& host, F what) {
    all_.world_.after(prng_.between(100, 4'000), [this, &host, life = host.life, what] {
      if (host.life != life || !host.up()) return pause();
      if (!host.awake()) return soon(host, what);
      const Disc::OnLoop checker(host.disc, false);
      what();
      host.app->want_turn();
    });
  }

  void pause() {
    const bool rests = !all_.calm_ && prng_.chance(1, 40);
    all_.world_.after(prng_.between(1'000, rests ? 8'000'000 : 200'000), [this] { read(); });
  }

  void check_error(const Error& error) const {
    if (error.code != Errc::unavailable && error.code != Errc::timeout)
      fail(error.code == Errc::conflict ? "mirror-follows" : "readable", error.text);
  }

  void read() {
    Host* host = all_.hosts_[prng_.below(all_.hosts_.size())].get();
    if (all_.calm_) host = all_.leader_of(source_.uid);
    if (host == nullptr || !host->awake()) return pause();
    began_at_ = all_.quiet_ ? all_.world_.now() : 0;
    step_read(*host, std::make_shared<broker::ReadJob>(parts_of(*host), source_, begin_read()),
              all_.calm_ || prng_.chance(1, 2));
  }

  void step_read(Host& host, const std::shared_ptr<broker::ReadJob>& job, bool at_once) {
    soon(host, [this, &host, job, at_once] {
      auto stepped = job->step();
      while (at_once && stepped && *stepped == ContentsStep::more) stepped = job->step();
      if (!stepped) return check_error(stepped.error()), pause();
      if (*stepped != ContentsStep::done) return step_read(host, job, at_once);
      load(after_read(host, job->finish(), at_once));
    });
  }

  void load(broker::LoadRequest request) {
    Host* host = all_.leader_of(target_.uid);
    if (host == nullptr) return pause();
    request.source = source_.uid;
    step_load(*host,
              std::make_shared<broker::LoadJob>(parts_of(*host), target_, std::move(request)),
              all_.world_.now() + 3'000'000);
  }

  void step_load(Host& host, const std::shared_ptr<broker::LoadJob>& job, Micros until) {
    soon(host, [this, &host, job, until] {
      before_load_step(host);
      const raft::Core* core = host.replica->core(target_.uid);
      if (core != nullptr && core->role() == raft::Role::leader) term_of_load_ = core->term();
      const auto stepped = job->step();
      ended_ = !stepped && may_end_with(stepped.error());
      if (ended_) return;
      if (!stepped) check_error(stepped.error());
      if (stepped && *stepped == ContentsStep::done) {
        // A replaced leader lacks what its successor has loaded. A caller then tries again.
        if (job->outcome().gap && term_of_load_ < latest_term_) return pause();
        latest_term_ = std::max(latest_term_, term_of_load_);
        loaded_ = job->outcome().next;
        if (after_load(host, job->outcome())) compared_at_ = began_at_;
        return pause();
      }
      const bool abandoned = all_.world_.now() > until || (!all_.calm_ && prng_.chance(1, 30));
      if (stepped && !abandoned) return step_load(host, job, until);
      ++backups_.failed_loads_;
      pause();
    });
  }

  Micros began_at_{0};  ///< of the last read, if the clients had stopped by then
  Micros compared_at_{0};
  raft::Term term_of_load_{0};  ///< of the leader that runs the current load
  raft::Term latest_term_{0};   ///< among the leaders that have answered a load
  bool ended_{false};
};

/// A backup that grows with its source, and its restore.
class Queues::Backups::Restore final : public Transfer {
 public:
  using Transfer::Transfer;

 private:
  broker::ReadRequest begin_read() override {
    due_.clear();
    const bool keeps_all = all_.truths_.contains(source_.uid) && !all_.drops(source_.uid) &&
                           !all_.may_be_lone(source_.uid);
    if (keeps_all && prng_.chance(1, 3))
      for (const auto& sent : all_.confirmed_)
        if (sent.first == source_.uid && !ids_.contains(sent.second)) due_.push_back(sent.second);
    broker::ReadRequest request;
    request.from = next_;
    if (!all_.calm_ && prng_.chance(1, 3)) request.max_bytes = 1 + prng_.below(2'000);
    return request;
  }

  broker::LoadRequest after_read(Host&, broker::ReadOutcome read, bool) override {
    complete_ = !read.more;
    next_ = read.next;
    if (read.count != 0) {
      const std::size_t before = saved_.size();
      add_saved_messages(file_.emplace_back(next_, std::move(read.slice)).second, saved_);
      for (std::size_t n = before; n < saved_.size(); ++n)
        if (const auto body = broker::MessageView(saved_[n].record.data()).body(); !body.empty())
          ids_.insert(MessageId::of(body).value());
    }
    for (const std::uint64_t id : complete_ ? due_ : std::vector<std::uint64_t>())
      if (!ids_.contains(id) && !all_.came_.contains({source_.uid, id}) &&
          !all_.truth(source_.uid).purged(id))
        fail("backup-is-complete", fmt::format("{}.{} is missing", id >> 32, id & 0xFFFFFFFF));

    auto at = std::ranges::find_if(file_, [this](const auto& one) { return one.first > loaded_; });
    if (!all_.calm_ && !file_.empty() && prng_.chance(1, 5))  // a repeat, or one that comes early
      at = file_.begin() + static_cast<std::ptrdiff_t>(prng_.below(file_.size()));
    broker::LoadRequest request;
    if (at != file_.end()) request.slice = decoded(at->second);
    return request;
  }

  bool after_load(Host& host, const broker::LoadOutcome& loaded) override {
    if (loaded.next > next_) fail("restored-once", "it has loaded more than the backup has");
    if (!all_.quiet_ || !complete_ || loaded.next != next_) return false;
    const auto target = broker::open_contents(parts_of(host), target_, true);
    if (!target) return false;
    broker::ReadRequest all;
    all.max_bytes = SIZE_MAX;
    broker::SliceReader reader(all);
    auto stepped = reader.step(**target);
    while (stepped && *stepped == ContentsStep::more) stepped = reader.step(**target);
    if (!stepped || *stepped != ContentsStep::done) fail("readable", "the target cannot be read");
    std::vector<SavedMessage> restored;
    add_saved_messages(reader.finish().slice, restored);
    if (restored != saved_)
      fail("restored-once", fmt::format("its {} messages are not the {} of the backup",
                                        restored.size(), saved_.size()));
    backups_.restored_ += restored.size();
    return true;
  }

  std::deque<std::pair<Position, std::string>> file_;  ///< slices, each with its `next`
  std::vector<SavedMessage> saved_;
  std::set<std::uint64_t> ids_;
  std::vector<std::uint64_t> due_;  ///< confirmed before the current read, and not saved yet
  Position next_{1};
  bool complete_{false};
};

class Queues::Backups::Mirror final : public Transfer {
 public:
  using Transfer::Transfer;

 private:
  broker::ReadRequest begin_read() override {
    broker::ReadRequest request;
    request.from = loaded_;
    request.mirror = true;
    if (!all_.calm_ && prng_.chance(1, 3)) request.max_bytes = 1 + prng_.below(2'000);
    return request;
  }

  broker::LoadRequest after_read(Host& host, broker::ReadOutcome read, bool exact) override {
    if (const raft::Core* core = host.replica->core(source_.uid)) {
      const bool is_lone = core->config_at(core->applied_index()).second->single();
      gained_copy_ |= was_lone_ && !is_lone;
      was_lone_ |= is_lone;
    }
    expected_.reset();
    if (exact && !read.more && read.live_next == 0)
      expected_ = state_of(*copy_on(host, source_.uid), is_stream());
    next_ = read.next;
    bytes_ = std::move(read.slice);
    return {0, true, decoded(bytes_)};
  }

  void before_load_step(Host& host) override {
    if (const auto queue = host.broker->queues().queue(target_.uid))
      if (!queue->settings().passive)
        queue->apply_settings(broker::passive_settings(queue->settings()));
  }

  /// A classic queue that gains a second copy logs its transient messages at positions that the
  /// mirror has passed. A standby then copies the queue anew.
  bool may_end_with(const Error& error) const override {
    return gained_copy_ && source_.type == metadata::QueueType::classic &&
           error.text.ends_with("its source has messages that are not here");
  }

  bool after_load(Host& host, const broker::LoadOutcome& loaded) override {
    if (loaded.gap) fail("mirror-follows", "it has lost messages that it had reported as loaded");
    if (!expected_ || loaded.next != next_) return false;
    const auto state = state_of(*copy_on(host, target_.uid), is_stream());
    if (!state) return false;
    if (*state != *expected_)
      fail("mirror-equals-source",
           fmt::format("it has {} messages of {} bytes and {} returned, the source {} of {} and {}",
                       state->messages, state->bytes, state->failures.size(), expected_->messages,
                       expected_->bytes, expected_->failures.size()));
    if (const auto queue = host.broker->queues().queue(target_.uid)) queue->check_invariants();
    backups_.mirrored_ += state->messages;
    return true;
  }

  std::string bytes_;  ///< of the slice that is being loaded
  Position next_{1};
  std::optional<CopyState> expected_;
  bool was_lone_{source_.replicas.size() == 1};
  bool gained_copy_{false};
};

Queues::Backups::Backups(Queues& all, std::uint64_t seed, std::vector<metadata::Command>& commands)
    : all_(all) {
  const std::set<std::string> wanted{"q5", "q7", "q9", "stream", "idle", "delays"};
  std::vector<metadata::QueueDef> sources;
  for (const auto& command : commands)
    if (const auto* declare = std::get_if<metadata::DeclareQueue>(&command))
      if (wanted.contains(declare->def.name)) sources.push_back(declare->def);
  Prng prng(mix(seed, 0xBAC2));
  const auto target_for = [&](const metadata::QueueDef& source, bool inert) {
    metadata::QueueDef def;
    def.uid = 40 + transfers_.size();
    def.vhost = source.vhost;
    def.name = fmt::format("q{}", def.uid);
    def.type = source.type;
    if (const auto* levels = source.arguments.find("x-max-priority"))
      def.arguments.set("x-max-priority", *levels);
    def.level = source.level;
    if (source.level == metadata::CompatLevel::v4_3)
      def.arguments.set("x-delivery-limit", FieldValue(std::int64_t{-1}));
    if (inert) make_inert(def);
    def.copies = prng.chance(1, 5) ? 1 : 3;
    const std::uint64_t first = prng.below(kHosts);
    for (std::uint64_t n = 0; n < def.copies; ++n) def.replicas.push_back(1 + (first + n) % kHosts);
    def.home = def.replicas.front();
    commands.emplace_back(metadata::DeclareQueue{def});
    return def;
  };
  for (const metadata::QueueDef& source : sources) {
    const bool inert = Prng(mix(seed, source.uid)).chance(1, 2);
    transfers_.push_back(
        std::make_unique<Restore>(*this, source, target_for(source, inert), Prng(prng.next())));
    transfers_.push_back(
        std::make_unique<Mirror>(*this, source, target_for(source, false), Prng(prng.next())));
  }
}

Queues::Backups::~Backups() = default;

void Queues::Backups::add_groups(std::vector<QueueUid>& uids) const {
  for (const auto& transfer : transfers_) uids.push_back(transfer->target());
}

std::string Queues::Backups::pending() const {
  for (const auto& transfer : transfers_) {
    if (!transfer->compared_since(all_.disturbed_at_))
      return fmt::format("q{} has not been compared with its source", transfer->target());
    if (auto why = all_.unequal(transfer->target()); !why.empty())
      return fmt::format("q{}: {}", transfer->target(), why);
  }
  return "";
}

void Queues::Backups::add_to(RunResult& result) const {
  result.restored += restored_;
  result.mirrored += mirrored_;
  result.failed_loads += failed_loads_;
}

}  // namespace warren::simulation
