#include "node/migration/core/moved_queues.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "node/broker/routing/stable_hash.h"

namespace warren::migration {

namespace {

/// A key has 63 bits, so that it is a signed integer in JSON.
std::uint64_t moved_key(const ObjectName& queue, MovedQueues::Reason reason) {
  using broker::routing::stable_hash;
  return stable_hash(queue.name, stable_hash(queue.vhost, static_cast<std::uint64_t>(reason))) >> 1;
}

std::string moved_note(std::size_t index) { return fmt::format("{}{:x}", kMovedNote, index); }

}  // namespace

MovedQueues::MovedQueues(Env& env) : env_(env) {
  for (std::size_t index = 0; index < kNotes; ++index) {
    const json::object note = stored_note(env.catalogue(), moved_note(index));
    for (const json::value& key : array_in(note, "keys"))
      if (key.is_int64()) keys_[index].insert(static_cast<std::uint64_t>(key.get_int64()));
  }
}

bool MovedQueues::contains(const ObjectName& queue) const {
  const auto has = [this](std::uint64_t key) { return keys_[key % kNotes].contains(key); };
  return has(moved_key(queue, Reason::used_here)) ||
         has(moved_key(queue, Reason::named_by_operator));
}

void MovedQueues::add(const ObjectName& queue, Reason reason) {
  const std::uint64_t key = moved_key(queue, reason);
  if (keys_[key % kNotes].insert(key).second) changed_.set(key % kNotes);
}

void MovedQueues::remove(const ObjectName& queue, Reason reason) {
  const std::uint64_t key = moved_key(queue, reason);
  if (keys_[key % kNotes].erase(key) != 0) changed_.set(key % kNotes);
}

void MovedQueues::clear() {
  for (std::size_t index = 0; index < kNotes; ++index)
    if (!std::exchange(keys_[index], {}).empty()) changed_.set(index);
}

void MovedQueues::store() {
  constexpr std::size_t kKeysPerStep = 4000;
  if (is_storing_ || changed_.none()) return;
  std::vector<metadata::Command> commands;
  std::bitset<kNotes> sent;
  for (std::size_t count = 0; changed_.any() && count < kKeysPerStep;
       cursor_ = (cursor_ + 1) % kNotes) {
    if (!changed_.test(cursor_)) continue;
    changed_.reset(cursor_);
    sent.set(cursor_);
    count += keys_[cursor_].size();
    json::object note;
    note["keys"] = json::array(keys_[cursor_].begin(), keys_[cursor_].end());
    commands.push_back(put_note(moved_note(cursor_), note));
  }
  is_storing_ = true;
  commit_all(env_, std::move(commands), lifetime_.guard([this, sent](const Result<void>& result) {
    is_storing_ = false;
    if (!result) changed_ |= sent;
  }));
}

}  // namespace warren::migration
