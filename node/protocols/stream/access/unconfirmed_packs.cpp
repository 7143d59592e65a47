#include "node/protocols/stream/access/unconfirmed_packs.h"

#include <algorithm>

#include "node/queues/stream/entry_pack.h"

namespace warren::stream_protocol {

void UnconfirmedPacks::add(BlockRef pack, std::uint64_t last_id, Stored stored, Millis arrived_ms) {
  highest_id_ = std::max(highest_id_.value_or(0), last_id);
  bytes_ += pack->size();
  packs_.push_back({std::move(pack), std::move(stored), arrived_ms});
  send_more();
}

void UnconfirmedPacks::replace(BlockRef& record, BlockRef by) {
  bytes_ = bytes_ - record->size() + by->size();
  record = std::move(by);
}

void UnconfirmedPacks::send_more() {
  while (!refused_ && in_flight_ < std::min(window_, packs_.size())) {
    BlockRef& record = packs_[in_flight_++].record;
    // The limit is too low if this node's clock is behind the leader's.
    if (passed_fence_ != 0)
      if (const auto pack = broker::read_pack(broker::MessageView(record->data()));
          pack && pack->fence_limit < passed_fence_)
        replace(record, broker::with_fence_limit(record, passed_fence_));
    send_(record);
  }
  if (!refused_ && window_ == kBacklogWindow && in_flight_ == packs_.size()) window_ = kUnlimited;
}

UnconfirmedPacks::Stored UnconfirmedPacks::answered(bool stored) {
  --in_flight_;
  // The packs behind a refused one are all sent again. The stream drops those that it has.
  refused_ = refused_ || !stored;
  if (refused_) return {};
  Pack first = std::move(packs_.front());
  packs_.pop_front();
  is_reported_ = false;
  bytes_ -= first.record->size();
  window_ = std::max(window_, kBacklogWindow);
  send_more();
  return std::move(first.stored);
}

bool UnconfirmedPacks::resend(std::uint64_t fence) {
  if (!awaits_resend()) return false;
  refused_ = false;
  // All earlier packs are confirmed. The stream may have forgotten the reference since, and would
  // then refuse a pack that names a predecessor for ever.
  BlockRef& first = packs_.front().record;
  replace(first, broker::without_predecessor(first));
  replace(first, broker::with_fence_limit(first, fence));
  passed_fence_ = fence;
  window_ = 1;
  send_more();
  return take_news_of_refusal();
}

}  // namespace warren::stream_protocol
