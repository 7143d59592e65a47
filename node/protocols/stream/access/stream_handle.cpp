#include "node/protocols/stream/access/stream_handle.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/error_cause.h"
#include "node/protocols/stream/access/unconfirmed_packs.h"
#include "node/queues/stream/offset_origin.h"

namespace warren::stream_protocol {

namespace {

using QueryDone = std::function<void(Result<StreamFacts>)>;

Error query_failure(broker::QueueError error) {
  if (error == broker::QueueError::gone)
    return make_error(Errc::not_found, "the stream is deleted");
  return make_error(Errc::unavailable, "the stream has no leader", Cause::queue_unreachable);
}

bool ids_ascend(std::span<const PublishedEntry> entries) {
  return std::ranges::adjacent_find(entries, std::greater_equal<>(), &PublishedEntry::id) ==
         entries.end();
}

/// Returns how many entries go into the next pack: at least one, and all of a frame of usual size.
std::size_t first_pack(std::span<const PublishedEntry> entries) {
  constexpr std::size_t kPackBytes = 4 << 20;
  const std::size_t most = std::min(entries.size(), broker::kPackEntriesMax);
  std::size_t n = 1, bytes = entries.front().bytes.size();
  for (; n < most && bytes + entries[n].bytes.size() <= kPackBytes; ++n)
    bytes += entries[n].bytes.size();
  return n;
}

bool is_refused_as_full(const broker::PublishBatch& batch) {
  return !batch.refusals.empty() && batch.refusals.front().reason == broker::RefusalReason::maxlen;
}

Result<StreamFacts> facts_of(const broker::LeaderReply& reply) {
  if (reply.error != broker::QueueError::none) return query_failure(reply.error);
  if (auto facts = broker::decode_facts(reply.facts)) return std::move(*facts);
  return make_error(Errc::unavailable, "the answer of the stream's leader is damaged");
}

}  // namespace

class StreamHandle::State final : public broker::Publisher,
                                  public std::enable_shared_from_this<State> {
 public:
  explicit State(StreamLink to) : link(std::move(to)) {}

  /// `done` belongs to the last record of a call, and covers the earlier ones too.
  void send(BlockRef record, bool last, std::function<void(bool)> done) {
    const broker::PublishBatchRef batch(new broker::PublishBatch(static_cast<Publisher*>(this)));
    batch->block = std::move(record);
    batch->count = 1;
    batch->first_seq = 1;
    steps_.push_back({batch, last, std::move(done)});
    const broker::RecordRef only{0, 0};
    batch->expect();
    link.queue->publish(*batch, {&only, 1});
    batch->answered();
  }

  bool has_open_writes() const { return !steps_.empty(); }
  /// Requires: send() has just been called.
  bool is_last_under_way() const { return !steps_.back().batch->settled(); }

  /// The entry is removed when its last pack is stored.
  UnconfirmedPacks& unconfirmed_of(std::string_view reference) {
    if (const auto known = named.find(reference); known != named.end()) return known->second;
    const auto send_pack = [this, name = std::string(reference)](BlockRef pack) {
      send(std::move(pack), true, [this, at = named.find(name)](bool stored) {
        const auto done = at->second.answered(stored);
        if (at->second.is_newly_refused()) notify_held();
        if (at->second.empty()) named.erase(at);
        if (done) done(true);
      });
    };
    return named.try_emplace(std::string(reference), send_pack).first->second;
  }

  /// Calls `then` when all that was sent before has been answered.
  void after_writes(std::function<void(bool)> then) {
    steps_.push_back({nullptr, true, std::move(then)});
    wake();
  }

  /// The newest fence that does not stop a pack which reached this node at `arrived_wall_ms`.
  std::uint64_t fence_limit(std::string_view reference, Millis arrived_wall_ms) const {
    const auto limit = static_cast<std::uint64_t>(std::max<Millis>(arrived_wall_ms, 0));
    return std::max(limit + kFenceGraceMs, own_fence(reference));
  }

  /// Returns true once for each outage that makes packs wait. A fence is not such an outage.
  bool resend(const std::string& reference, UnconfirmedPacks& packs) {
    if (fenced || !packs.awaits_resend()) return false;
    if (!checked_.insert(reference).second) return packs.take_news_of_refusal();
    ask({reference},
        [this, reference, asked_ms = link.clock->steady_ms()](const Result<StreamFacts>& facts) {
          checked_.erase(reference);
          const auto held = named.find(reference);
          if (held == named.end()) return;
          if (facts && is_fenced_by(reference, *facts, asked_ms, held->second.waiting_since()))
            fenced = true;
          else if (facts)
            resent_anew = held->second.resend(facts->fence_ms) || resent_anew;
          else
            resent_anew = held->second.take_news_of_refusal() || resent_anew;
          if (fenced) notify_held();
        });
    return false;
  }

  void query(const std::string& reference, bool fences, const QueryDone& done) {
    // A client would give the ids of the held entries to other messages.
    const auto packs = named.find(reference);
    if (packs != named.end() && packs->second.held_bytes() != 0)
      return done(make_error(Errc::unavailable, "the stream has not stored earlier messages",
                             Cause::queue_unreachable));
    if (!fences) return ask({reference}, done);
    const auto note_fence = [this, reference, done](Result<StreamFacts> facts) {
      if (facts) note_own_fence(reference, facts->fence_ms);
      done(std::move(facts));
    };
    ask({reference, true}, note_fence);
  }

  void ask(const broker::FactsQuery& query, const QueryDone& done) {
    const broker::HolderId holder = link.next_holder();
    queries_[holder].done = done;
    link.queue->request(holder, query,
                        [weak = weak_from_this(), holder](const broker::LeaderReply& reply) {
                          const auto self = weak.lock();
                          if (!self || !self->queries_.contains(holder)) return;
                          self->queries_.at(holder).answer.emplace(facts_of(reply));
                          self->wake();
                        });
  }

  void close() {
    closed_ = true;
    for (const Step& step : steps_)
      if (step.batch) step.batch->abandon();
    for (const auto& [holder, query] : queries_) link.queue->release(holder);
  }

  void on_settled(broker::PublishBatch&) override { wake(); }

  const StreamLink link;
  std::map<std::string, UnconfirmedPacks, std::less<>> named;  ///< by reference
  std::function<void()> notify_held{[] {}};
  bool fenced{false}, resent_anew{false};

 private:
  struct Step {
    broker::PublishBatchRef batch;  ///< null for a step that only waits for the earlier ones
    bool last{true};
    std::function<void(bool)> done;
  };
  struct Query {
    QueryDone done;
    std::optional<Result<StreamFacts>> answer;
  };

  std::uint64_t own_fence(std::string_view reference) const {
    const auto found = own_fences_.find(reference);
    return found == own_fences_.end() ? 0 : found->second;
  }

  void note_own_fence(const std::string& reference, std::uint64_t fence_ms) {
    constexpr std::size_t kOwnFencesMax = 256;  // as many as a connection has publishers
    own_fences_.insert_or_assign(reference, fence_ms);
    if (own_fences_.size() <= kOwnFencesMax) return;
    own_fences_.erase(
        std::ranges::min_element(own_fences_, {}, [](const auto& each) { return each.second; }));
  }

  /// Whether another handle has set the fence after `since`. The age of the fence is compared and
  /// not its time, so the clocks of the two nodes need not agree.
  bool is_fenced_by(const std::string& reference, const StreamFacts& facts, Millis asked_ms,
                    Millis since) const {
    if (facts.fence_ms == 0 || own_fence(reference) == facts.fence_ms) return false;
    const Millis answered_ms = std::max(asked_ms, link.clock->steady_ms() - kFenceGraceMs);
    const auto age = static_cast<Millis>(facts.now_ms - std::min(facts.now_ms, facts.fence_ms));
    return answered_ms - age > since;
  }

  void wake() {
    if (closed_ || std::exchange(awake_, true)) return;
    link.later([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->report();
    });
  }

  void report() {
    awake_ = false;
    while (!closed_ && !steps_.empty() &&
           (!steps_.front().batch || steps_.front().batch->settled())) {
      const Step step = std::move(steps_.front());
      steps_.pop_front();
      refused_ = refused_ || (step.batch && (step.batch->lost || !step.batch->rejected.empty()));
      // The stream has no room for the reference, so the held packs are given up as after a fence.
      if (step.batch && is_refused_as_full(*step.batch) && !std::exchange(fenced, true))
        notify_held();
      if (!step.last) continue;
      const bool stored = !std::exchange(refused_, false);
      if (step.done) step.done(stored);
    }
    for (auto at = queries_.begin(); !closed_ && at != queries_.end();) {
      const auto query = at++;
      if (!query->second.answer) continue;
      link.queue->release(query->first);
      auto finished = queries_.extract(query);
      if (auto& answer = finished.mapped().answer) finished.mapped().done(std::move(*answer));
    }
  }

  std::deque<Step> steps_;
  std::map<broker::HolderId, Query> queries_;
  std::set<std::string> checked_;  ///< the references whose fences are being asked for
  /// The newest fence that this handle has set, by reference.
  std::map<std::string, std::uint64_t, std::less<>> own_fences_;
  bool refused_{false};  ///< an earlier record of the current call
  bool awake_{false}, closed_{false};
};

StreamHandle::StreamHandle(StreamLink link) : state_(std::make_shared<State>(std::move(link))) {}

StreamHandle::~StreamHandle() { state_->close(); }

const StreamLink& StreamHandle::link() const { return state_->link; }

void StreamHandle::publish(std::string_view reference, std::span<const PublishedEntry> entries,
                           std::function<void(bool)> done, Millis waited_ms) {
  if (entries.empty()) return state_->after_writes(std::move(done));
  std::vector<PublishedEntry> ascending;
  if (!reference.empty() && !ids_ascend(entries)) {
    for (const PublishedEntry& entry : entries)
      if (ascending.empty() || entry.id > ascending.back().id) ascending.push_back(entry);
    entries = ascending;
  }
  const Millis now = state_->link.clock->wall_ms();
  const auto send = [&](std::span<const PublishedEntry> some, bool last,
                        std::function<void(bool)> stored) {
    if (reference.empty())
      return state_->send(broker::make_pack({}, some, now), last, std::move(stored));
    UnconfirmedPacks& packs = state_->unconfirmed_of(reference);
    const std::uint64_t limit = state_->fence_limit(reference, now - waited_ms);
    packs.add(broker::make_pack(reference, some, now, packs.highest_id(), limit), some.back().id,
              std::move(stored), state_->link.clock->steady_ms() - waited_ms);
  };
  for (std::size_t n = first_pack(entries); n < entries.size(); n = first_pack(entries)) {
    send(entries.first(n), false, {});
    entries = entries.subspan(n);
  }
  send(entries, true, std::move(done));
}

void StreamHandle::after_writes(std::function<void()> then) {
  state_->after_writes([then = std::move(then)](bool) { then(); });
}

void StreamHandle::on_held(std::function<void()> notify) {
  state_->notify_held = std::move(notify);
}

bool StreamHandle::resend_held() {
  bool some_are_new = std::exchange(state_->resent_anew, false);
  for (auto& [reference, packs] : state_->named)
    some_are_new = state_->resend(reference, packs) || some_are_new;
  return some_are_new;
}

bool StreamHandle::is_fenced() const { return state_->fenced; }

std::size_t StreamHandle::held_bytes() const {
  std::size_t sum = 0;
  for (const auto& [reference, packs] : state_->named) sum += packs.held_bytes();
  return sum;
}

bool StreamHandle::store_offset(std::string_view reference, std::optional<std::uint64_t> offset,
                                std::function<void(bool)> done, std::uint64_t arrived_ms) {
  state_->send(broker::make_carrier(broker::kOffsetRequest,
                                    broker::encode_offset({reference, offset, arrived_ms}),
                                    broker::kLogOrigin, 0),
               true, std::move(done));
  return state_->is_last_under_way();
}

void StreamHandle::query(std::string_view reference, QueryDone done) {
  state_->after_writes([state = state_.get(), name = std::string(reference),
                        done = std::move(done)](bool) { state->query(name, false, done); });
}

void StreamHandle::query_and_fence(std::string_view reference, QueryDone done) {
  state_->after_writes([state = state_.get(), name = std::string(reference),
                        done = std::move(done)](bool) { state->query(name, true, done); });
}

void StreamHandle::stats(QueryDone done) {
  if (!state_->has_open_writes()) return state_->ask({}, done);
  state_->after_writes(
      [state = state_.get(), done = std::move(done)](bool) { state->ask({}, done); });
}

}  // namespace warren::stream_protocol
