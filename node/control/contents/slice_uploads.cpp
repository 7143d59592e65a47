#include "node/control/contents/slice_uploads.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "node/runtime/node.h"

namespace warren::server {

Result<std::string> SliceUploads::add(Node& node, const Part& part, std::string_view bytes) {
  if (bytes.empty() || part.total > kBytesMax || part.offset > part.total ||
      bytes.size() > part.total - part.offset)
    return make_error(Errc::invalid_argument, "a part does not fit into its slice");
  if (part.offset == 0) {
    uploads_.erase(part.upload);
    std::uint64_t reserved = part.total;
    for (const auto& [id, other] : uploads_) reserved += other.total;
    if (reserved > kBytesMax)
      return make_error(Errc::unavailable, "other large messages are being loaded");
    uploads_[part.upload].total = part.total;
    uploads_[part.upload].bytes.reserve(part.total);
  }
  const auto found = uploads_.find(part.upload);
  if (found == uploads_.end() || found->second.total != part.total ||
      found->second.bytes.size() != part.offset)
    return make_error(Errc::unavailable, "the earlier parts of the slice are not on this node");
  found->second.bytes.append(bytes);
  if (found->second.bytes.size() == part.total)
    return std::move(uploads_.extract(found).mapped().bytes);

  found->second.last_part = ++parts_;
  auto timer = std::make_shared<boost::asio::steady_timer>(node.loop().io(),
                                                           std::chrono::milliseconds(kIdleMs));
  timer->async_wait([timer, self = shared_from_this(), id = part.upload,
                     last = parts_](boost::system::error_code) {
    const auto idle = self->uploads_.find(id);
    if (idle != self->uploads_.end() && idle->second.last_part == last) self->uploads_.erase(idle);
  });
  return std::string();
}

}  // namespace warren::server
