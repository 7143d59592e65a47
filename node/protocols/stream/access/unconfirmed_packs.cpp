#include "node/protocols/stream/access/unconfirmed_packs.h"

#include <algorithm>

#include "node/queues/stream/entry_pack.h"

namespace warren::stream_protocol {

void UnconfirmedPacks::add(BlockRef pack, std::uint64_t last_id, Stored stored) {
  highest_id_ = std::max(highest_id_.value_or(0), last_id);
  bytes_ += pack->size();
  packs_.push_back({std::move(pack), std::move(stored)});
  send_more();
}

void UnconfirmedPacks::send_more() {
  while (!refused_ && in_flight_ < std::min(window_, packs_.size()))
    send_(packs_[in_flight_++].record);
  if (!refused_ && window_ == kBacklogWindow && in_flight_ == packs_.size()) window_ = kUnlimited;
}

UnconfirmedPacks::Stored UnconfirmedPacks::answered(bool stored) {
  --in_flight_;
  // The packs behind a refused one are all sent again. The stream drops those that it has.
  refused_ = refused_ || !stored;
  if (refused_) return {};
  Pack first = std::move(packs_.front());
  packs_.pop_front();
  bytes_ -= first.record->size();
  window_ = std::max(window_, kBacklogWindow);
  send_more();
  return std::move(first.stored);
}

bool UnconfirmedPacks::resend() {
  if (!refused_ || in_flight_ != 0) return false;
  refused_ = false;
  // All earlier packs are confirmed. The stream may have forgotten the reference since, and would
  // then refuse a pack that names a predecessor for ever.
  BlockRef& first = packs_.front().record;
  bytes_ -= first->size();
  first = broker::without_predecessor(first);
  bytes_ += first->size();
  const bool is_first_attempt = std::exchange(window_, 1) != 1;
  send_more();
  return is_first_attempt;
}

}  // namespace warren::stream_protocol
