#include "node/broker/routing/hash_ring.h"

#include <algorithm>

#include "node/broker/routing/rabbitmq_hash.h"
#include "node/message/properties.h"

namespace warren::broker::routing {

bool HashRingMatcher::add(const BindingRef& binding) {
  const auto [at, is_new] =
      bindings_.try_emplace({binding.dest, std::string(binding.key), binding.args});
  if (!is_new) return false;
  at->second =
      by_rank_.emplace(binding.rank, Member{binding.dest, hash_weight(binding.key).value_or(0)});
  is_laid_out_ = false;
  return true;
}

bool HashRingMatcher::remove(const BindingRef& binding) {
  const auto at = bindings_.find({binding.dest, std::string(binding.key), binding.args});
  if (at == bindings_.end()) return false;
  by_rank_.erase(at->second);
  bindings_.erase(at);
  is_laid_out_ = false;
  return true;
}

void HashRingMatcher::each(const UseBinding& use) const {
  for (const auto& [binding, member] : bindings_) use(std::get<0>(binding), std::get<2>(binding));
}

void HashRingMatcher::lay_out() {
  is_laid_out_ = true;
  ring_.clear();
  if (bindings_.empty()) return;
  std::vector<bool> is_placed(std::get<0>(bindings_.rbegin()->first) + std::size_t{1});
  std::uint64_t buckets = 0;
  for (const auto& [rank, member] : by_rank_) {
    if (member.weight == 0 || is_placed[member.dest]) continue;
    is_placed[member.dest] = true;
    buckets += member.weight;
    ring_.push_back({member.dest, buckets});
  }
}

std::uint64_t HashRingMatcher::input_hash(const RouteInput& input) const {
  using namespace rabbitmq_hash;
  if (hashed_.is_key()) return of_text(input.key);
  if (!hashed_.header.empty()) {
    amqp::RawPair pair;
    for (std::string_view pairs = input.headers; amqp::take_pair(pairs, pair);)
      if (pair.name == hashed_.header)
        return hashed_.has_header_type ? of_typed_header(pair) : of_header(pair);
    return kOfAbsent;
  }
  const NativeId id = hashed_.native_id_in(input);
  if (const auto* bytes = std::get_if<std::string_view>(&id)) return of_text(*bytes);
  if (const auto* number = std::get_if<std::uint64_t>(&id)) return *number;
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(input.properties.encoded, scan)) return kOfAbsent;
  if (hashed_.property == "message_id")
    return scan.has(amqp::kFlagMessageId) ? of_text(scan.message_id) : kOfAbsent;
  if (hashed_.property == "correlation_id")
    return scan.has(amqp::kFlagCorrelationId) ? of_text(scan.correlation_id) : kOfAbsent;
  return scan.has(amqp::kFlagTimestamp) ? of_text(std::to_string(scan.timestamp)) : kOfAbsent;
}

void HashRingMatcher::route(const RouteInput& input, Matches& out) {
  if (!is_laid_out_) lay_out();
  if (ring_.empty()) return;
  const std::uint64_t bucket = rabbitmq_hash::bucket_of(input_hash(input), ring_.back().end);
  const auto first = static_cast<std::size_t>(
      std::ranges::upper_bound(ring_, bucket, {}, &Segment::end) - ring_.begin());
  // A deleted queue keeps its bindings until they are swept. The next queue stands in for it.
  for (std::size_t n = 0; n < ring_.size(); ++n)
    if (const DestId dest = ring_[(first + n) % ring_.size()].dest; out.present(dest))
      return out.add(dest);
}

}  // namespace warren::broker::routing
