#include "node/queues/queue/keys/key_schedule.h"

#include <algorithm>
#include <vector>

namespace warren::broker {

namespace {

std::pair<std::size_t, std::string_view> with_hash(std::string_view name) {
  return {std::hash<std::string_view>()(name), name};
}

void set_counted(bool& flag, bool value, std::size_t& count) {
  if (std::exchange(flag, value) != value) value ? ++count : --count;
}

}  // namespace

KeySchedule::OwnerAndRankOf::type KeySchedule::OwnerAndRankOf::operator()(
    const Entry& entry) const {
  return {entry.key->offered_to, RankOf()(entry)};
}

// ---- changes ------------------------------------------------------------------------------------

KeySchedule::Key& KeySchedule::key_named(std::string_view name) {
  const auto hashed = with_hash(name);
  auto at = keys_.lower_bound(hashed);
  if (at == keys_.end() || NameOrder()(hashed, at->first)) {
    at = keys_.try_emplace(at, Name(hashed));
    at->second.self = at;
    name_bytes_ += name.size();
  }
  return at->second;
}

void KeySchedule::add(const Message& message, Place place) {
  Entry& entry = entries_.try_emplace(entries_.end(), message.position)->second;
  if (entry.position != 0) return;
  entry.position = message.position;
  entry.level = static_cast<std::uint8_t>(message.level);
  entry.arrived_ms = message.arrived_ms;
  if (!message.key.empty()) entry.key = &key_named(message.key);
  enter(entry, place);
}

/// Most moves are deliveries of a first offer.
KeySchedule::Entry* KeySchedule::find(Position p) {
  if (!free_.empty() && free_.begin()->position == p) return &*free_.begin();
  if (!owned_.empty() && owned_.begin()->position == p) return &*owned_.begin();
  const auto at = entries_.find(p);
  return at == entries_.end() ? nullptr : &at->second;
}

void KeySchedule::move(Position p, Place place) {
  Entry* const found = find(p);
  if (found == nullptr) return;
  Entry& entry = *found;
  if (entry.key != nullptr && entry.kind == Place::Kind::held && place.kind == Place::Kind::held)
    entry.key->owner = place.holder;
  leave(entry);
  enter(entry, place);
}

void KeySchedule::remove(Position p, bool is_logged) {
  const bool is_oldest = !entries_.empty() && entries_.begin()->first == p;
  const auto at = is_oldest ? entries_.begin() : entries_.find(p);
  if (at == entries_.end()) return;
  Entry& entry = at->second;
  leave(entry);
  if (Key* const key = entry.key) {
    if (is_logged && entry.kind == Place::Kind::held) {
      ++key->uncommitted;
      uncommitted_.push_back(key);
    }
    reconcile(*key);
  }
  entries_.erase(at);
}

bool KeySchedule::commit(std::uint64_t removals, std::size_t most) {
  for (; uncommitted_.front_id() < removals; uncommitted_.pop_front()) {
    if (most-- == 0) return false;
    --uncommitted_.front()->uncommitted;
    reconcile(*uncommitted_.front());
  }
  return true;
}

void KeySchedule::enter(Entry& entry, Place place) {
  entry.kind = place.kind;
  if (entry.key == nullptr) {
    if (place.kind == Place::Kind::ready) free_.insert(free_.end(), entry);
    return;
  }
  Key& key = *entry.key;
  if (place.kind == Place::Kind::held) {
    key.is_shared = key.in_work() != 0 && (key.is_shared || key.owner != place.holder);
    key.owner = place.holder;
    ++key.held;
  } else {
    key.waiting.insert(key.waiting.end(), entry);
    if (place.kind == Place::Kind::retrying) ++key.retrying;
    if (place.kind == Place::Kind::withheld) ++key.withheld;
    if (grown_largest_ == nullptr || key.waiting.size() > grown_largest_->waiting.size())
      grown_largest_ = &key;
  }
  reconcile(key);
}

void KeySchedule::leave(Entry& entry) {
  if (entry.key == nullptr) {
    if (entry.kind == Place::Kind::ready) free_.erase(free_.iterator_to(entry));
    return;
  }
  Key& key = *entry.key;
  if (entry.kind == Place::Kind::held) {
    --key.held;
    return;
  }
  if (key.offered == &entry) withdraw_offer(key);
  key.waiting.erase(key.waiting.iterator_to(entry));
  if (entry.kind == Place::Kind::retrying) --key.retrying;
  if (entry.kind == Place::Kind::withheld) --key.withheld;
}

void KeySchedule::withdraw_offer(Key& key) {
  Entry* const entry = std::exchange(key.offered, nullptr);
  if (entry == nullptr) return;
  if (key.offered_to == kAnybody)
    free_.erase(free_.iterator_to(*entry));
  else
    owned_.erase(owned_.iterator_to(*entry));
}

void KeySchedule::reconcile(Key& key) {
  const bool has_next = !key.waiting.empty() && key.retrying + key.withheld == 0;
  set_counted(key.is_committing, has_next && key.uncommitted != 0, committing_keys_);
  set_counted(key.is_freeing, key.is_committing && key.held == 0, freeing_keys_);
  const bool is_free = key.in_work() == 0;
  if (is_free && key.waiting.empty()) {
    if (grown_largest_ == &key) grown_largest_ = nullptr;
    name_bytes_ -= key.self->first.second.size();
    review_owner(key.offered_to);
    keys_.erase(key.self);
    return;
  }
  const bool has_room = is_free || (key.in_work() < window_ && !key.is_shared);
  Entry* const next = has_next && has_room ? &*key.waiting.begin() : nullptr;
  const HolderId to = is_free ? kAnybody : key.owner;
  if (next == key.offered && to == key.offered_to) return;
  withdraw_offer(key);
  key.offered = next;
  if (const HolderId former = std::exchange(key.offered_to, to); former != to) review_owner(former);
  if (next == nullptr) return;
  if (is_free) {
    free_.insert(free_.end(), *next);
  } else {
    owned_.insert(*next);
    owners_.set_due(to);
  }
}

void KeySchedule::review_owner(HolderId holder) {
  if (window_ == 1 || holder == kAnybody) return;
  has_own_offer(holder) ? owners_.set_due(holder) : owners_.remove(holder);
}

bool KeySchedule::free_some(std::size_t most) {
  for (; most > 0 && !entries_.empty(); --most) entries_.erase(entries_.begin());
  for (; most > 0 && !keys_.empty(); --most) keys_.erase(keys_.begin());
  return !entries_.empty() || !keys_.empty();
}

// ---- the choice ---------------------------------------------------------------------------------

std::optional<KeySchedule::Offer> KeySchedule::next_for(HolderId holder) const {
  const Entry* best = free_.empty() ? nullptr : &*free_.begin();
  const Entry* const own = own_offer(holder);
  if (own != nullptr && (best == nullptr || RankOf()(*own) < RankOf()(*best)))
    return Offer{own->position, own->level, false, own->key->held};
  if (best == nullptr) return std::nullopt;
  return Offer{best->position, best->level};
}

bool KeySchedule::is_free_offer(Position p) const {
  const auto at = entries_.find(p);
  return at != entries_.end() && free_.count(RankOf()(at->second)) != 0;
}

const KeySchedule::Entry* KeySchedule::own_offer(HolderId holder) const {
  const auto own = owned_.lower_bound({holder, 0});
  return own != owned_.end() && own->key->offered_to == holder ? &*own : nullptr;
}

std::optional<Position> KeySchedule::next_known(Position from) const {
  const auto at = entries_.lower_bound(from);
  return at == entries_.end() ? std::nullopt : std::optional(at->first);
}

// ---- reports ------------------------------------------------------------------------------------

std::size_t KeySchedule::memory_bytes() const {
  constexpr std::size_t kMapNodeBytes = 4 * sizeof(void*);
  return sizeof *this + entries_.size() * (kMapNodeBytes + sizeof(Position) + sizeof(Entry)) +
         keys_.size() * (kMapNodeBytes + sizeof(Name) + sizeof(Key)) + name_bytes_ +
         uncommitted_.memory_bytes() + owners_.size() * (kMapNodeBytes + sizeof(HolderId));
}

KeyReport KeySchedule::report_of(const Key& key) {
  KeyReport report{
      .key = key.self->first.second, .waiting = key.waiting.size(), .unacknowledged = key.held};
  if (key.held != 0) {
    report.state = KeyReport::State::held;
    report.holder = key.owner;
  } else if (key.withheld != 0) {
    report.state = KeyReport::State::withheld;
  } else if (key.retrying != 0) {
    report.state = KeyReport::State::retrying;
  }
  if (!key.waiting.empty()) {
    report.oldest = key.waiting.begin()->position;
    report.oldest_arrived_ms = key.waiting.begin()->arrived_ms;
  }
  return report;
}

std::optional<KeyReport> KeySchedule::likely_largest() const {
  const Key* key = entries_.empty() ? nullptr : entries_.begin()->second.key;
  if (key == nullptr ||
      (grown_largest_ != nullptr && grown_largest_->waiting.size() > key->waiting.size()))
    key = grown_largest_;
  return key == nullptr ? std::nullopt : std::optional(report_of(*key));
}

bool KeySchedule::survey(KeySurvey& survey, std::size_t most) const {
  // An insertion into a long list counts as several visits.
  const auto rank = [&](const Key& key, std::vector<KeyReport>& list, const auto& stays_ahead) {
    const auto place = std::ranges::partition_point(list, stays_ahead);
    if (place == list.end() && list.size() >= survey.limit) return;
    most -= std::min(most, static_cast<std::size_t>(list.end() - place) / 4);
    list.insert(place, report_of(key));
    if (list.size() > survey.limit) list.pop_back();
  };
  auto at = survey.after ? keys_.upper_bound(with_hash(*survey.after)) : keys_.begin();
  for (; at != keys_.end() && most > 0; ++at) {
    --most;
    survey.after = at->first.second;
    const Key& key = at->second;
    if (key.waiting.empty() && key.held == 0) continue;
    rank(key, survey.largest, [&](const KeyReport& other) {
      if (other.waiting != key.waiting.size()) return other.waiting > key.waiting.size();
      return other.key < at->first.second;
    });
    if (key.waiting.empty()) continue;
    rank(key, survey.oldest,
         [&](const KeyReport& other) { return other.oldest < key.waiting.begin()->position; });
  }
  return at == keys_.end();
}

}  // namespace warren::broker
