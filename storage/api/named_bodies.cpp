#include "storage/api/named_bodies.h"

#include <algorithm>
#include <utility>

namespace warren::storage {
namespace {

/// The deleter of an owner with names. std::get_deleter tells such an owner from any other.
struct BodyNames {
  std::shared_ptr<const void> owner;
  std::vector<NamedBody> bodies;

  void operator()(const void* /*bytes*/) { *this = {}; }
};

const char* end_of_body(const NamedBody& body) { return body.bytes.data() + body.bytes.size(); }

}  // namespace

std::shared_ptr<const void> with_names(std::shared_ptr<const void> owner,
                                       std::vector<NamedBody> bodies) {
  const void* bytes = owner.get();
  return {bytes, BodyNames{std::move(owner), std::move(bodies)}};
}

std::span<const NamedBody> names_of(const std::shared_ptr<const void>& owner) {
  const auto* names = std::get_deleter<BodyNames>(owner);
  if (names == nullptr) return {};
  return names->bodies;
}

const NamedBody* named_end(const std::shared_ptr<const void>& owner, std::string_view bytes) {
  if (bytes.size() < kSharedBodyBytesMin) return nullptr;
  const std::span<const NamedBody> bodies = names_of(owner);
  const char* end = bytes.data() + bytes.size();
  const auto at = std::ranges::lower_bound(bodies, end, {}, end_of_body);
  const bool found =
      at != bodies.end() && end_of_body(*at) == end && at->bytes.size() <= bytes.size();
  return found ? &*at : nullptr;
}

}  // namespace warren::storage
