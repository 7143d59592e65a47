#include "node/standby/link/queue_puller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::standby {
namespace {

using metadata::QueueUid;

constexpr Millis kRetrySoonMs = 200, kRetryLaterMs = 5000;
/// A dead letter leaves its queue a moment before it arrives in the next one.
constexpr Millis kInTransitMs = 50;

bool passes_by_itself(const Error& why) {
  return why.code == Errc::unavailable || why.code == Errc::timeout || why.code == Errc::not_found;
}

}  // namespace

std::string priority_scheme(const metadata::QueueDef& queue) {
  const FieldValue* highest = queue.arguments.find("x-max-priority");
  return fmt::format("{} {}", metadata::queue_type_name(queue.type),
                     highest == nullptr ? 0 : highest->as_int().value_or(0));
}

// ---- what there is to do ------------------------------------------------------------------------

void QueuePuller::follow(QueueUid original, const metadata::QueueDef& copy) {
  const auto known = mirrors_.find(original);
  if (known != mirrors_.end() && known->second.copy == copy.uid) return;
  // A queue that is copied anew is incomplete, and a defect must not make that a tight loop.
  const bool again = known != mirrors_.end();
  const Millis not_before = again ? known->second.not_before : 0;
  forget(original);
  Mirror& mirror = mirrors_[original];
  mirror.copy = copy.uid;
  mirror.source = copy.source;
  mirror.not_before = not_before;
  mirror.anew = again;
  has_replaced_copy_ |= again;
  if (copy.delays) exchange_stores_.insert(original);
  additions_.set(original, again ? kNever : defined_until_);
  removals_.set(original, again ? kNever : defined_until_);
  schedule(original, mirror);
}

void QueuePuller::forget(QueueUid original) {
  if (const auto known = mirrors_.extract(original)) lag_ -= known.mapped().lag;
  exchange_stores_.erase(original);
  ahead_.discard(original);
  additions_.erase(original);
  removals_.erase(original);
  problems_.erase(original);
}

void QueuePuller::changed(const std::vector<QueueChange>& changes, Millis asked, bool whole) {
  listed_ = true;
  for (const QueueChange& change : changes) {
    const auto found = mirrors_.find(change.uid);
    if (found == mirrors_.end()) continue;  // it is read when its definition has come
    Mirror& mirror = found->second;
    mirror.noticed = change.version;
    mirror.their_messages = change.messages;
    set_lag(mirror, change.end, change.messages);
    if (mirror.version == change.version) continue;
    additions_.add(change.uid, listed_until_);
    removals_.add(change.uid, listed_until_);
    schedule(change.uid, mirror);
  }
  if (whole) listed_until_ = asked;
}

void QueuePuller::set_lag(Mirror& mirror, std::uint64_t end, std::uint64_t messages) {
  const std::uint64_t have = std::max({mirror.next, mirror.read_end, std::uint64_t{1}});
  lag_ -= std::exchange(mirror.lag, end > have ? std::min(end - have, messages) : 0);
  lag_ += mirror.lag;
}

bool QueuePuller::wants_read(QueueUid original, const Mirror& mirror) const {
  return additions_.contains(original) || ahead_.has_reads(original) ||
         (removals_.contains(original) && !mirror.held);
}

bool QueuePuller::may_apply(const Removals& removals) const {
  return current_until() >= removals.received + kInTransitMs ||
         env_.steady_ms() >= removals.received + kHoldMs;
}

void QueuePuller::schedule(QueueUid original, Mirror& mirror) {
  if (mirror.busy || mirror.queued || mirror.diverged) return;
  if (mirror.not_before > env_.steady_ms()) {
    retries_.emplace(mirror.not_before, original);
  } else if (wants_read(original, mirror) || (mirror.held && may_apply(*mirror.held))) {
    mirror.queued = true;
    ready_.push_back(original);
  } else if (mirror.held) {
    holding_.emplace(mirror.held->received, original);
  }
}

/// The windows of removals carry the routes, and their load looks the queues up by name.
void QueuePuller::renew_routes() {
  for (const QueueUid original : exchange_stores_) {
    Mirror& mirror = mirrors_.at(original);
    mirror.has_outdated_routes = true;
    removals_.set(original, kNever);
    schedule(original, mirror);
  }
}

void QueuePuller::advance_completeness() {
  constexpr std::size_t kRoundsMax = 1024;
  const Millis current = current_until();
  if (current == kNever) {
    complete_until_ = kNever;
    return rounds_.clear();
  }
  for (; !rounds_.empty() && rounds_.front().second + kInTransitMs <= current; rounds_.pop_front())
    complete_until_ = rounds_.front().first;
  if (rounds_.empty() || (rounds_.back().first < current && rounds_.size() < kRoundsMax))
    rounds_.emplace_back(current, env_.steady_ms());
}

void QueuePuller::pump() {
  if (std::exchange(has_replaced_copy_, false)) renew_routes();
  advance_completeness();
  const auto wake = [this](auto& waiting, Millis until) {
    while (!waiting.empty() && waiting.begin()->first <= until) {
      const QueueUid original = waiting.extract(waiting.begin()).value().second;
      if (const auto found = mirrors_.find(original); found != mirrors_.end())
        schedule(original, found->second);
    }
  };
  wake(retries_, env_.steady_ms());
  wake(holding_, std::max(current_until() - kInTransitMs, env_.steady_ms() - kHoldMs));
  while (listed_ && jobs_ < kJobsMax && start_job()) continue;
}

// ---- one job: ask the copies, read, load --------------------------------------------------------

/// A queue with a backlog gets a job of its own, so that it does not starve the others.
bool QueuePuller::start_job() {
  const auto job = std::make_shared<Job>();
  while (!ready_.empty() && job->items.size() < kQueuesPerJob) {
    const auto found = mirrors_.find(ready_.front());
    Mirror* mirror = found != mirrors_.end() && found->second.queued ? &found->second : nullptr;
    if (mirror != nullptr && mirror->backlog && !job->items.empty()) break;
    ready_.pop_front();
    if (mirror == nullptr) continue;
    mirror->queued = false;
    mirror->busy = true;
    job->items.push_back({found->first, mirror->copy, wants_read(found->first, *mirror)});
    if (mirror->backlog) break;
  }
  if (job->items.empty()) return false;
  ++jobs_;
  ask_positions(job);
  return true;
}

/// Null when the item has failed, or its queue was forgotten or replaced since the job began.
QueuePuller::Mirror* QueuePuller::mirror_of(const Item& item) {
  const auto found = mirrors_.find(item.original);
  return found != mirrors_.end() && found->second.copy == item.copy ? &found->second : nullptr;
}

void QueuePuller::ask_positions(const JobRef& job) {
  std::vector<SliceLoad> questions;
  std::vector<Item*> asked;
  for (Item& item : job->items)
    if (const Mirror* mirror = mirror_of(item); mirror->next == 0) {
      questions.push_back({item.copy, mirror->source});
      asked.push_back(&item);
    }
  if (asked.empty()) return read(job);
  load_slices(env_, std::move(questions),
              [this, alive = std::weak_ptr(alive_), job, asked](const auto& results) {
                if (alive.expired()) return;
                for (std::size_t i = 0; i < asked.size(); ++i) {
                  if (!results[i])
                    fail(*asked[i], results[i].error(), true);
                  else if (Mirror* mirror = mirror_of(*asked[i]))
                    mirror->next = results[i]->next;
                }
                read(job);
              });
}

void QueuePuller::read(const JobRef& job) {
  std::erase_if(job->items, [this](const Item& item) { return mirror_of(item) == nullptr; });
  if (job->items.size() == 1 && ahead_.has_reads(job->items.front().original))
    return take_read_ahead(job);
  job->began = env_.steady_ms();
  json::array queues;
  for (Item& item : job->items) {
    if (!item.reads) continue;
    Mirror& mirror = *mirror_of(item);
    mirror.noticed.reset();
    item.live_from = mirror.live_from;
    queues.push_back(json::object{{"uid", item.original},
                                  {"from", mirror.next},
                                  {"live_from", mirror.live_from},
                                  {"max_bytes", mirror.backlog ? kReadBytes : kReadBytes / 4}});
  }
  if (queues.empty()) return load(job, Body{});
  Body request;
  request.fields["queues"] = std::move(queues);
  primary_.ask("read", std::move(request),
               [this, alive = std::weak_ptr(alive_), job](const Result<Body>& answer) {
                 if (!alive.expired()) load(job, answer);
               });
}

/// If the slice does not continue the copy, the job makes an ordinary read instead.
void QueuePuller::take_read_ahead(const JobRef& job) {
  const auto on_answer = [this, alive = std::weak_ptr(alive_), job](ReadAhead::Read taken) {
    if (alive.expired()) return;
    Item& item = job->items.front();
    const Mirror* mirror = mirror_of(item);
    if (mirror == nullptr) return end_job();
    if (!taken.begins_at(mirror->next)) {
      ahead_.discard(item.original);
      return read(job);
    }
    job->began = taken.asked;
    item.live_from = taken.live_from;
    load(job, std::move(taken.answer));
  };
  ahead_.take(job->items.front().original, on_answer);
}

void QueuePuller::load(const JobRef& job, const Result<Body>& answer) {
  const json::object nothing;
  const json::array& rows = array_in(answer ? answer->fields : nothing, "queues");
  std::string_view bytes = answer ? std::string_view(answer->bytes) : std::string_view();
  std::vector<SliceLoad> loads;
  std::vector<Item*> loading;
  std::size_t at = 0;
  for (Item& item : job->items) {
    const json::object* row = item.reads && at < rows.size() ? rows[at++].if_object() : nullptr;
    if (row == nullptr) row = &nothing;
    const std::string_view slice = bytes.substr(0, number_in(*row, "size"));
    bytes.remove_prefix(slice.size());
    Mirror* mirror = mirror_of(item);
    if (mirror == nullptr) continue;
    if (flag_in(*row, "more") && number_in(*row, "count") == 0) {  // the answer had no room left
      mirror->busy = false;
      additions_.add(item.original, job->began);
      schedule(item.original, *mirror);
      continue;
    }
    auto prepared = item.reads && !answer ? Result<std::string>(answer.error())
                                          : prepare(item, *mirror, *row, slice, job->began);
    if (!prepared) {
      fail(item, prepared.error(), false);
      continue;
    }
    if (item.reads && flag_in(answer->fields, "offers_read_ahead"))
      ahead_.extend(item.original, *row, job->began, mirror->live_from);
    loads.push_back({item.copy, mirror->source, std::move(*prepared)});
    loading.push_back(&item);
  }
  if (loads.empty()) return end_job();
  load_slices(env_, std::move(loads),
              [this, alive = std::weak_ptr(alive_), job, loading](const auto& results) {
                if (alive.expired()) return;
                for (std::size_t i = 0; i < loading.size(); ++i) {
                  if (!results[i])
                    fail(*loading[i], results[i].error(), true);
                  else if (Mirror* mirror = mirror_of(*loading[i]))
                    finish(*loading[i], *mirror, *results[i], job->began);
                }
                end_job();
              });
}

/// Makes the slice that is loaded: the messages that were read, and the removals that are due.
Result<std::string> QueuePuller::prepare(Item& item, Mirror& mirror, const json::object& row,
                                         std::string_view bytes, Millis began) {
  if (auto good = failure_in(row); !good) return good.error();
  if (row.contains("priority_scheme")) {
    const metadata::QueueDef* copy = env_.catalogue().find_queue(item.copy);
    if (copy != nullptr && priority_scheme(*copy) != text_in(row, "priority_scheme"))
      return make_error(Errc::unavailable, "it has been altered, and its copy has yet to follow");
  }
  auto slice = item.reads ? broker::decode_slice(bytes)
                          : Result<broker::ContentsSlice>(empty_slice(mirror.next));
  if (!slice) return slice.error();
  if (mirror.held && may_apply(*mirror.held)) item.applied = std::move(mirror.held);
  if (item.reads) {
    item.more = flag_in(row, "more");
    item.version = number_in(row, "version");
    item.end = number_in(row, "end");
    item.count = slice->messages();
    item.bytes = slice->records.size();
    mirror.their_messages = number_in(row, "messages");
    auto fresh = std::make_unique<Removals>(take_removals(*slice));
    const auto settled = item.applied && item.applied->ends_cycle
                             ? std::optional(item.applied->cycle_version)
                             : mirror.settled;
    // A slice that was asked for ahead may describe a window that has been dealt with since.
    const bool takes_window = !mirror.held && item.live_from == mirror.live_from;
    if (takes_window && (settled != item.version || mirror.live_from != 1 || slice->stream ||
                         mirror.has_outdated_routes)) {
      if (mirror.live_from == 1) {
        mirror.has_outdated_routes = false;
        mirror.cycle_version = item.version;
        mirror.cycle_began = began;
      }
      mirror.live_from = std::max<std::uint64_t>(1, number_in(row, "live_next"));
      fresh->ends_cycle = mirror.live_from == 1;
      fresh->cycle_version = mirror.cycle_version;
      fresh->cycle_began = mirror.cycle_began;
      fresh->received = env_.steady_ms();
      // Retention moves no message to another queue, and a new copy has nothing to remove.
      (slice->stream || slice->from == 1 ? item.applied : mirror.held) = std::move(fresh);
    }
  }
  if (item.applied) put_removals(*item.applied, *slice);
  return broker::encode_slice(*slice);
}

void QueuePuller::finish(const Item& item, Mirror& mirror, const Loaded& loaded, Millis began) {
  const QueueUid original = item.original;
  mirror.busy = mirror.anew = false;
  mirror.next = loaded.next;
  mirror.our_messages = loaded.messages;
  problems_.erase(original);
  copied_messages_ += item.count;
  copied_bytes_ += item.bytes;
  if (item.reads) {
    mirror.backlog = item.more || ahead_.has_reads(original);
    if (!item.more) {
      mirror.version = item.version;
      mirror.read_end = item.end;
    }
    set_lag(mirror, item.end, mirror.their_messages);
    if (item.more)
      additions_.add(original, std::min(began, listed_until_));
    else if (mirror.noticed.value_or(item.version) == item.version)
      additions_.erase(original);
    else
      additions_.set(original, began);
  }
  if (item.applied && item.applied->ends_cycle) {
    mirror.settled = item.applied->cycle_version;
    removals_.set(original, mirror.has_outdated_routes ? kNever : item.applied->cycle_began);
  }
  if (!additions_.contains(original) && !mirror.held && mirror.live_from == 1 &&
      mirror.settled == mirror.version && !mirror.has_outdated_routes)
    removals_.erase(original);
  schedule(original, mirror);
}

void QueuePuller::fail(Item& item, const Error& why, bool by_copy) {
  Mirror* mirror = mirror_of(item);
  const QueueUid copy = std::exchange(item.copy, 0);
  if (mirror == nullptr) return;
  mirror->busy = false;
  ahead_.discard(item.original);
  if (by_copy) {  // the outcome of a load is unknown, and its removals are gone
    mirror->next = 0;
    mirror->live_from = 1;
    mirror->held.reset();
    mirror->settled.reset();
  }
  const bool diverged = by_copy && why.code == Errc::conflict;
  const bool soon = passes_by_itself(why) || (diverged && !mirror->anew);
  mirror->not_before = env_.steady_ms() + (soon ? kRetrySoonMs : kRetryLaterMs);
  const metadata::QueueDef* def = env_.catalogue().find_queue(copy);
  const std::string text = fmt::format(
      "{} cannot be {}: {}",
      def == nullptr ? "a queue" : fmt::format("queue '{}' in vhost '{}'", def->name, def->vhost),
      by_copy ? "written on the standby" : "read on the primary", why.text);
  if (why.code != Errc::not_found) problems_[item.original] = text;
  if (diverged) {
    mirror->diverged = true;
    additions_.set(item.original, kNever);
    diverged_(copy, text);
  }
  schedule(item.original, *mirror);
}

void QueuePuller::end_job() {
  --jobs_;
  pump();
}

// ---- figures ------------------------------------------------------------------------------------

std::uint64_t QueuePuller::surplus() const {
  std::uint64_t sum = 0;
  for (const auto& [original, mirror] : mirrors_)
    sum += mirror.their_messages - std::min(mirror.their_messages, mirror.our_messages);
  return sum;
}

QueuePuller::Figures QueuePuller::figures() const {
  return {mirrors_.size(),  additions_.size(), lag_,
          copied_messages_, copied_bytes_,     problems_.empty() ? "" : problems_.begin()->second};
}

}  // namespace warren::standby
