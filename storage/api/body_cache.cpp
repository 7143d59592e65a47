#include "storage/api/body_cache.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"

namespace warren::storage {

BodyCache::Named BodyCache::read(const StoredParts& parts) {
  std::optional<BodyName> name;
  {
    const std::lock_guard lock(mutex_);
    if (const BodyName* known = names_.find(parts.body)) name = *known;
  }
  if (Bytes bytes = name ? find(*name) : nullptr) return {*name, std::move(bytes)};
  auto body = source_->shared_body(parts);
  if (!body || body->size() < kSharedBodyBytesMin) return {};
  if (!name) {
    const std::string digest = sha256_(*body);
    WARREN_ASSERT(digest.size() == sizeof(BodyName));
    std::ranges::copy(digest, name.emplace().begin());
    const std::lock_guard lock(mutex_);
    names_.put(parts.body, *name);
  }
  return {*name, add(*name, std::move(*body))};
}

BodyCache::Bytes BodyCache::read(const BodyName& name) {
  if (Bytes bytes = find(name)) return bytes;
  auto stored = source_ == nullptr ? std::nullopt : source_->find_body(name);
  return stored ? add(name, std::move(*stored)) : nullptr;
}

BodyCache::Bytes BodyCache::find(const BodyName& name) {
  const std::lock_guard lock(mutex_);
  return recent_.find(name);
}

BodyCache::Bytes BodyCache::add(const BodyName& name, std::string body) {
  const std::lock_guard lock(mutex_);
  if (Bytes bytes = recent_.find(name)) return bytes;
  return recent_.add(name, std::move(body));
}

void BodyCache::rest(std::size_t count) {
  const std::lock_guard lock(mutex_);
  recent_.rest(count);
}

void BodyCache::forget_names(std::size_t count) {
  const std::lock_guard lock(mutex_);
  names_.forget_oldest(count);
}

}  // namespace warren::storage
