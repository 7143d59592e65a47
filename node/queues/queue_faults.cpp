#include "node/queues/queue_faults.h"

#include "node/queues/queues.h"

namespace warren::broker {

// ---- faults of this node ------------------------------------------------------------------------

void QueueFaults::report(metadata::QueueUid uid, const std::string& cause) {
  const auto queue = links_.queues.served(uid);
  if (queue && !queue->has_failed()) return queue->halt(cause);  // The queue calls this again.
  links_.stores.suspend_copy(uid);
  ++count_;
  log_state(uid, LogLevel::error,
            "is out of service on this node after an internal fault: " + cause);
  const metadata::QueueDef* const def = links_.owner.listed(uid);
  if (def == nullptr || !(def->moves() ? def->still_has_copy(links_.self) : queue != nullptr))
    return;
  Own& fault = own_[uid];
  if (!def->moves()) fault.notice.state = FaultState::halted;
  if (fault.notice.state == FaultState::cleared) fault.notice.state = FaultState::copy_failed;
  fault.notice.wall_ms = links_.clock.wall_ms();
  fault.notice.cause = cause.substr(0, FaultNotice::kCauseBytesMax);
  fault.is_retrying = false;
  review_later(uid);
}

Result<void> QueueFaults::retry(metadata::QueueUid uid) {
  const auto found = own_.find(uid);
  const metadata::QueueDef* const def = links_.owner.listed(uid);
  if (found == own_.end() || def == nullptr) return {};
  if (!def->moves() && def->durable && !def->exclusive)
    return make_error(Errc::unsupported,
                      "the queue has no Raft group, so only a restart of its node can retry it");
  found->second.is_retrying = true;
  review_later(uid);
  return {};
}

void QueueFaults::on_leadership(metadata::QueueUid uid, std::uint64_t term) {
  const auto found = own_.find(uid);
  if (found != own_.end() && std::exchange(found->second.led_term, term) != term) review_later(uid);
}

void QueueFaults::forget(metadata::QueueUid uid) {
  if (own_.erase(uid) != 0) announce(uid, {});
}

void QueueFaults::review_later(metadata::QueueUid uid) {
  links_.work.add([this, uid] {
    review(uid);
    return false;
  });
}

void QueueFaults::tick() {
  if (own_.empty() || std::exchange(is_reviewing_all_, true)) return;
  links_.work.add([this, last = metadata::QueueUid{0}]() mutable {
    do {
      const auto next = own_.upper_bound(last);
      if (next == own_.end()) return is_reviewing_all_ = false;
      last = next->first;
      review(last);
    } while (links_.work.budget().has_room());
    return true;
  });
}

/// Ends the service of a failed queue, advances a retry, and gives the leadership to a sound copy.
void QueueFaults::review(metadata::QueueUid uid) {
  constexpr WorkUnits kFaultReviewCost = 10 * kMicrosecondOfWork;
  links_.work.budget().pay(kFaultReviewCost);
  // Until it is deposed, a failed leader would invite the other nodes to send their publishes.
  if (const auto led = links_.queues.served(uid); led && led->has_failed() && led->def().moves())
    links_.queues.deposed(uid);
  const auto found = own_.find(uid);
  const metadata::QueueDef* const def = links_.owner.listed(uid);
  if (found == own_.end() || def == nullptr) return;
  const bool is_replicated = def->moves();
  const auto queue = links_.queues.served(uid);
  if (found->second.is_retrying && (!is_replicated || links_.stores.resume_copy(uid))) {
    log_state(uid, LogLevel::info, "is back in service on this node");
    if (!is_replicated) links_.renew(uid);
    return forget(uid);
  }
  FaultNotice notice = found->second.notice;
  if (is_replicated) {
    const auto may_lead = [this, uid](pipe::MemberId member) {
      return pipe::FaultNotices(links_.pipes).reach(member) && !announced_.contains({uid, member});
    };
    const std::uint64_t term = found->second.led_term;
    const bool is_halted = term != 0 && !links_.stores.pass_leadership(uid, may_lead);
    notice.state = is_halted ? FaultState::halted : FaultState::copy_failed;
    notice.term = is_halted ? term : 0;
    found->second.notice = notice;
  }
  const auto told = announced_.find({uid, links_.self});
  if (told != announced_.end() && told->second == notice) return;
  announce(uid, notice);
  if (is_replicated || !queue) return;
  queue->on_deposed();
  links_.queues.sender().forget(uid, TransferSender::Why::deposed);
  links_.work.add([queue] { return queue->forget_some(); });
}

void QueueFaults::announce(metadata::QueueUid uid, const FaultNotice& notice) {
  on_notice(links_.self, uid, notice);
}

void QueueFaults::log_state(metadata::QueueUid uid, LogLevel level,
                            const std::string& state) const {
  const metadata::QueueDef* const def = links_.owner.listed(uid);
  const std::string name =
      def == nullptr ? "a deleted queue"
                     : fmt::format("{} '{}' in vhost '{}'", def->delays ? "exchange" : "queue",
                                   def->name, def->vhost);
  if (level == LogLevel::error)
    links_.log.error(LogArea::queue, "{} {}", name, state);
  else
    links_.log.info(LogArea::queue, "{} {}", name, state);
}

// ---- faults of all nodes ------------------------------------------------------------------------

std::vector<std::pair<pipe::MemberId, FaultNotice>> QueueFaults::of(metadata::QueueUid uid) const {
  std::vector<std::pair<pipe::MemberId, FaultNotice>> faults;
  if (const auto found = own_.find(uid); found != own_.end())
    faults.emplace_back(links_.self, found->second.notice);
  for (auto at = announced_.lower_bound({uid, 0}); at != announced_.end() && at->first.first == uid;
       ++at)
    if (at->first.second != links_.self && !is_about_damage(at->second))
      faults.emplace_back(at->first.second, at->second);
  return faults;
}

std::optional<pipe::MemberId> QueueFaults::halted_at(metadata::QueueUid uid) const {
  if (links_.queues.leader_of(uid) != 0) return std::nullopt;  // A notice may be outdated.
  for (const auto& [member, notice] : of(uid))
    if (notice.state == FaultState::halted) return member;
  return std::nullopt;
}

void QueueFaults::on_notice(pipe::MemberId member, metadata::QueueUid uid,
                            const FaultNotice& notice) {
  if (member == links_.self) pipe::FaultNotices(links_.pipes).tell(uid, notice);
  if (notice.state == FaultState::cleared)
    announced_.erase({uid, member});
  else
    announced_[{uid, member}] = notice;
  const auto proxy = links_.proxy(uid);
  if (const auto group = std::dynamic_pointer_cast<GroupQueue>(proxy);
      group && notice.state != FaultState::cleared)
    group->on_deposed(member);
  update_endpoint(uid);
  links_.owner.reachable_changed();
}

void QueueFaults::update_endpoint(metadata::QueueUid uid) {
  const auto proxy = links_.proxy(uid);
  if (!proxy) return;
  std::optional<std::uint64_t> halted_in;
  for (const auto& [member, notice] : of(uid))
    if (notice.state == FaultState::halted)
      halted_in = std::max(halted_in.value_or(0), notice.term);
  halted_in ? proxy->on_out_of_service(*halted_in) : proxy->on_back_in_service();
}

void QueueFaults::on_session_changed(pipe::MemberId member) {
  for (const auto& [uid, fault] : own_)
    pipe::FaultNotices(links_.pipes).tell(uid, fault.notice, member);
  for (const auto& [key, notice] : announced_)
    if (key.second == links_.self && !own_.contains(key.first))
      pipe::FaultNotices(links_.pipes).tell(key.first, notice, member);
}

void QueueFaults::on_session_lost(pipe::MemberId member) {
  std::vector<metadata::QueueUid> uids;
  for (const auto& [key, notice] : announced_)
    if (key.second == member) uids.push_back(key.first);
  for (const metadata::QueueUid uid : uids) on_notice(member, uid, {});
}

}  // namespace warren::broker
