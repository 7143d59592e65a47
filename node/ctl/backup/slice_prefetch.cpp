#include "node/ctl/backup/slice_prefetch.h"

#include <algorithm>
#include <utility>

#include "node/backup/message_section.h"

namespace warren::ctl {
namespace {

/// With the section that exceeds it, this usually fits into one call.
constexpr std::size_t kPrefetchBytes = std::size_t{5} << 19;

}  // namespace

SlicePrefetch::SlicePrefetch(backup::InputFile& file, backup::FrameReader& frames,
                             std::vector<Wanted> wanted)
    : file_(file), frames_(frames), wanted_(std::move(wanted)) {
  read_ahead();
}

void SlicePrefetch::read_ahead() {
  ahead_ = std::async(std::launch::async, [this] { return read_some(); });
}

Result<std::vector<SlicePrefetch::Slice>> SlicePrefetch::next() {
  auto slices = ahead_.get();
  read_ahead();
  return slices;
}

Result<backup::Section> SlicePrefetch::read_section(backup::SectionPlace place) {
  if (auto moved = file_.seek(place.offset); !moved) return moved.error();
  frames_.continue_at(place);
  return frames_.next();
}

Result<std::vector<SlicePrefetch::Slice>> SlicePrefetch::read_some() {
  std::vector<Slice> slices;
  for (std::size_t bytes = 0; at_ < wanted_.size() && bytes < kPrefetchBytes; ++at_) {
    const Wanted& wanted = wanted_[at_];
    const auto section = read_section(wanted.place);
    if (!section) return section.error();
    auto decoded = backup::decode_messages(section->content, &records_);
    if (!decoded) return backup::damaged_at(wanted.place.offset, decoded.error().text);
    if (wanted.routes) {
      const auto listed = read_section(*wanted.routes);
      if (!listed) return listed.error();
      auto routes = broker::SliceRoutes::decode(listed->content);
      if (!routes) return backup::damaged_at(wanted.routes->offset, "the routes are not valid");
      decoded->slice.routes = std::move(*routes);
    }
    decoded->slice.transfers = wanted.transfers;
    Slice slice{broker::encode_slice(decoded->slice), 0, decoded->body_bytes};
    for (const auto& run : decoded->slice.stretches) {
      const std::uint64_t end = run.first + run.count;
      slice.new_messages += end - std::clamp(wanted.loaded_below, run.first, end);
    }
    bytes += slice.bytes.size();
    slices.push_back(std::move(slice));
  }
  return slices;
}

}  // namespace warren::ctl
