#include "node/shovel/stream_progress.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/plumbing/hashes.h"
#include "node/message/properties.h"

namespace warren::shovel {
namespace {

std::optional<StreamPlace> stream_place_of(const Incoming& message) {
  constexpr std::size_t kHashedBytes = 256;
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.properties, scan)) return std::nullopt;
  const auto headers = FieldTable::decode(scan.headers);
  const FieldValue* header = headers ? headers->find(kStreamOffsetName) : nullptr;
  const auto offset = header != nullptr ? header->as_int() : std::nullopt;
  if (!offset) return std::nullopt;
  std::uint64_t hash = split_mix(message.body.size() + scan.timestamp);
  for (const std::string_view part :
       {message.routing_key, scan.message_id, message.body.substr(0, kHashedBytes)})
    hash = fnv1a_64(part, hash);
  return StreamPlace{*offset, static_cast<std::uint32_t>(split_mix(hash)), std::nullopt};
}

/// A starting point that skips nothing of what the configured one has meant at `since_ms`. The
/// meaning of `last` and of an interval at that time is not known any more.
FieldValue original_start(const FieldTable& arguments, std::int64_t since_ms) {
  constexpr std::int64_t kClockDifferenceMs = 5'000;
  const FieldValue* const configured = arguments.find(kStreamOffsetName);
  const auto* const word = configured ? std::get_if<std::string>(&configured->v) : nullptr;
  if (configured != nullptr && word == nullptr) return *configured;
  if ((word != nullptr && *word != "next") || since_ms <= kClockDifferenceMs)
    return FieldValue("first");
  return FieldValue(
      FieldTimestamp{static_cast<std::uint64_t>(since_ms - kClockDifferenceMs) / 1'000});
}

}  // namespace

void StreamProgress::on_subscribed() {
  delivered_.clear();
  is_checked_ = false;
}

void StreamProgress::resume_in(FieldTable& arguments) const {
  if (!place_) return;
  FieldValue start =
      place_->offset < 0 ? original_start(arguments, since_ms_) : FieldValue(place_->offset);
  arguments.set(std::string(kStreamOffsetName), std::move(start));
}

/// A first offset above the place means that the retention has removed that message.
StreamProgress::Verdict StreamProgress::on_delivery(const Incoming& message) {
  const auto at = stream_place_of(message);
  last_offset_ = at ? std::optional(at->offset) : std::nullopt;
  if (!at) return Verdict::forward;
  if (!std::exchange(is_checked_, true) && place_ && at->offset <= place_->offset) {
    if (at->offset == place_->offset && at->fingerprint == place_->fingerprint)
      return Verdict::skip;
    place_.reset();
    arrived_.clear();
    return Verdict::replaced;
  }
  delivered_.push_back({message.tag, *at});
  if (!arrived_.contains(at->offset)) return Verdict::forward;
  on_acknowledged(0);
  return Verdict::skip;
}

void StreamProgress::on_acknowledged(std::uint64_t tag) {
  for (; !delivered_.empty(); delivered_.pop_front()) {
    const Delivered& first = delivered_.front();
    if (arrived_.erase(first.place.offset) == 0 && first.tag > tag) return;
    place_ = first.place;
  }
}

void StreamProgress::on_overtaken(std::uint64_t tag) {
  const auto found = std::ranges::lower_bound(delivered_, tag, {}, &Delivered::tag);
  if (found != delivered_.end() && found->tag == tag) arrived_.insert(found->place.offset);
}

std::optional<StreamPlace> StreamProgress::place(std::optional<std::uint64_t> left) const {
  if (!place_) return std::nullopt;
  if (left) *left += arrived_.size();
  return StreamPlace{place_->offset, place_->fingerprint, left};
}

}  // namespace warren::shovel
