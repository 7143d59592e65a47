#include "node/runtime/timeline/timeline_exchange.h"

#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"

namespace warren::timeline {

namespace {

constexpr std::size_t kExchangeBytes = 8 << 10;  // keeps each end of a call below a millisecond
constexpr std::size_t kExchangesAtOnce = 4;
constexpr Millis kExchangeRetryMs = 1'000;

Origin origin_in(const boost::json::object& message, std::string_view key) {
  return static_cast<Origin>(integer_in(message, key));
}

std::uint64_t sequence_in(const Progress& progress, Origin origin) {
  const auto found = progress.find(origin);
  return found == progress.end() ? 0 : found->second;
}

}  // namespace

void Exchange::set_members(const std::set<std::string>& names, Millis steady_ms) {
  now_ms_ = steady_ms;
  // A waiter may call this object, so it is released only when the members are in order.
  auto earlier = std::exchange(members_, {});
  for (const std::string& name : names) {
    auto known = earlier.extract(name);
    Member& member = known ? members_.insert(std::move(known)).position->second : members_[name];
    if (member.retry_at_ms && *member.retry_at_ms <= steady_ms) member.is_due = true;
  }
  call_due_members();
}

void Exchange::exchange_with_all(std::function<void()> done) {
  Waiter waiter;
  if (done) waiter = Waiter(nullptr, [done = std::move(done)](void*) { done(); });
  for (auto& [name, member] : members_) {
    member.is_due = true;
    if (waiter.use_count() != 0) member.waiters.push_back(waiter);
  }
  call_due_members();
}

void Exchange::call_due_members() {
  auto at = members_.upper_bound(last_called_);
  for (std::size_t left = members_.size(); left != 0 && calls_ < kExchangesAtOnce; --left, ++at) {
    if (at == members_.end()) at = members_.begin();
    if (at->second.is_due && !at->second.is_called) call(at->first, at->second);
  }
}

void Exchange::call(const std::string& name, Member& member) {
  ++calls_;
  last_called_ = name;
  member.is_due = false;
  member.is_called = true;
  member.retry_at_ms.reset();
  member.own_sequence = sequence_in(links_.timeline.progress(), links_.self);
  std::string events;
  if (member.origin != 0) links_.timeline.append_missing(member.progress, kExchangeBytes, events);
  links_.call(name,
              {{"progress", progress_text(links_.timeline.progress())},
               {"for_origin", static_cast<std::int64_t>(member.origin)},
               {transport::kRawBytesKey, events}},
              [weak = weak_from_this(), name, waiters = std::exchange(member.waiters, {})](
                  const Result<boost::json::value>& reply) mutable {
                if (const auto self = weak.lock())
                  self->take_reply(name, reply, std::move(waiters));
              });
}

void Exchange::take_reply(const std::string& name, const Result<boost::json::value>& reply,
                          std::vector<Waiter> waiters) {
  --calls_;
  const boost::json::object* message = reply ? reply->if_object() : nullptr;
  if (message != nullptr) accept_events(*message);
  if (const auto found = members_.find(name); found != members_.end()) {
    Member& member = found->second;
    member.is_called = false;
    if (message != nullptr) {
      member.origin = origin_in(*message, "origin");
      member.progress = parse_progress(text_in(*message, "progress"));
      const bool has_more = flag_in(*message, "more");
      if (has_more || lacks_due_events(member)) member.is_due = true;
      if (has_more) member.waiters.insert(member.waiters.end(), waiters.begin(), waiters.end());
    } else {
      member.retry_at_ms = now_ms_ + kExchangeRetryMs;
    }
  }
  call_due_members();
}

/// The events that this process has recorded during the call wait for exchange_with_all(). A series
/// of events would otherwise cause one call after the other.
bool Exchange::lacks_due_events(const Member& member) const {
  Progress enough = member.progress;
  if (sequence_in(enough, links_.self) >= member.own_sequence)
    enough[links_.self] = sequence_in(links_.timeline.progress(), links_.self);
  std::string nothing;
  return links_.timeline.append_missing(enough, 0, nothing);
}

/// The caller has chosen its events by the progress of one process. A process that has started
/// since may have less, and accepting them would make it skip the events in between.
boost::json::object Exchange::answer(const boost::json::object& request) const {
  if (origin_in(request, "for_origin") == links_.self) accept_events(request);
  std::string events;
  const bool has_more = links_.timeline.append_missing(parse_progress(text_in(request, "progress")),
                                                       kExchangeBytes, events);
  return {{"origin", static_cast<std::int64_t>(links_.self)},
          {"progress", progress_text(links_.timeline.progress())},
          {"more", has_more},
          {transport::kRawBytesKey, events}};
}

void Exchange::accept_events(const boost::json::object& message) const {
  const std::string events = text_in(message, transport::kRawBytesKey);
  for (std::string_view left = events; !left.empty();)
    if (const EventRef event = take_event(left)) links_.accept(event);
}

}  // namespace warren::timeline
