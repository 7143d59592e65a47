#include "node/queues/references/body_window.h"

#include <algorithm>

namespace warren::references {

namespace {

template <class Index, class Key>
BodyWindow::Body* find_in(const Index& index, const Key& key) {
  const auto found = index.find(key);
  return found == index.end() ? nullptr : found->second;
}

/// A newer body may have taken the key over.
template <class Index, class Key>
void erase_from(Index& index, const Key& key, const BodyWindow::Body& body) {
  if (const auto found = index.find(key); found != index.end() && found->second == &body)
    index.erase(found);
}

}  // namespace

bool BodyWindow::Body::is_held_by(raft::NodeId node) const {
  return std::ranges::find(holders, node) != holders.end();
}

void BodyWindow::Body::add_holder(raft::NodeId node) {
  if (holders.size() < Holders::static_capacity && !is_held_by(node)) holders.push_back(node);
}

BodyWindow::FrameRef BodyWindow::keep(std::shared_ptr<const void> owner, std::size_t bytes) {
  return std::make_shared<const KeptFrame>(KeptFrame{std::move(owner), {kept_, bytes}});
}

BodyWindow::Body& BodyWindow::add(const BodyName& name, std::uint32_t checksum,
                                  std::string_view bytes, FrameRef frame, Millis now) {
  added_bytes_ += bytes.size();
  Body& body =
      bodies_.emplace_back(Body{name, checksum, bytes, std::move(frame), {}, now, added_bytes_});
  by_name_[name] = by_content_[{bytes.size(), checksum}] = by_address_[bytes.data()] = &body;
  return body;
}

BodyWindow::Body* BodyWindow::find(const BodyName& name) { return find_in(by_name_, name); }

BodyWindow::Body* BodyWindow::find_at(std::string_view bytes) {
  Body* body = find_in(by_address_, bytes.data());
  return body != nullptr && body->bytes.size() == bytes.size() ? body : nullptr;
}

/// Publishers choose the bytes, so an equal checksum proves nothing.
BodyWindow::Body* BodyWindow::find_equal(std::string_view bytes, std::uint32_t checksum) {
  Body* body = find_in(by_content_, Content{bytes.size(), checksum});
  return body != nullptr && body->bytes == bytes ? body : nullptr;
}

void BodyWindow::move(Body& body, std::string_view bytes, FrameRef frame) {
  erase_from(by_address_, body.bytes.data(), body);
  body.bytes = bytes;
  body.frame = std::move(frame);
  by_address_[bytes.data()] = &body;
}

bool BodyWindow::is_new(const Body& body, Millis now) const {
  return now - body.added_ms < kKeptMs / 2 && added_bytes_ - body.added_at_byte < limit_ / 3;
}

void BodyWindow::forget_holder(raft::NodeId node) {
  for (Body& body : bodies_)
    if (const auto found = std::ranges::find(body.holders, node); found != body.holders.end())
      body.holders.erase(found);
}

bool BodyWindow::trim(Millis now) {
  constexpr std::size_t kExpiredAtOnce = 1'024;
  for (std::size_t expired = 0; !bodies_.empty(); bodies_.pop_front()) {
    const Body& body = bodies_.front();
    if (bytes() <= limit_) {
      if (now - body.added_ms < kKeptMs) return false;
      if (++expired > kExpiredAtOnce) return true;
    }
    by_name_.erase(body.name);
    erase_from(by_content_, Content{body.bytes.size(), body.checksum}, body);
    erase_from(by_address_, body.bytes.data(), body);
  }
  return false;
}

}  // namespace warren::references
