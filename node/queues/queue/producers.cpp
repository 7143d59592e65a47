#include "node/queues/queue/producers.h"

#include <algorithm>

#include "base/varint.h"

namespace warren::broker {

namespace {
constexpr std::uint8_t kVersion = 1;
}

void Producers::expect(std::uint64_t member, std::uint64_t incarnation, std::uint64_t first) {
  expected_[member] = {incarnation, first};
}

Producers::Verdict Producers::look(const Origin& origin) {
  const auto expected = expected_.find(origin.member);
  if (expected == expected_.end() || expected->second.incarnation != origin.incarnation ||
      expected->second.next != origin.sequence)
    return Verdict::stale;
  ++expected->second.next;
  const auto found = taken_.find(origin.member);
  if (found == taken_.end() || found->second.incarnation < origin.incarnation) return Verdict::fresh;
  const Taken& taken = found->second;
  if (taken.incarnation > origin.incarnation) return Verdict::stale;
  if (origin.sequence > taken.last) return Verdict::fresh;
  return origin.sequence > taken.refused ? Verdict::known : Verdict::doubtful;
}

Producers::Taken& Producers::taken(const Origin& origin) {
  Taken& taken = taken_[origin.member];
  if (taken.incarnation < origin.incarnation) taken = {origin.incarnation, 0, 0};
  return taken;
}

void Producers::refused(const Origin& origin) { taken(origin).refused = origin.sequence; }

std::uint64_t Producers::logged(const Origin& origin) {
  Taken& taken = this->taken(origin);
  taken.last = origin.sequence;
  return taken.refused;
}

void Producers::replay(const Origin& origin, std::uint64_t refused) {
  Taken& taken = this->taken(origin);
  if (taken.incarnation != origin.incarnation) return;
  taken.last = std::max(taken.last, origin.sequence);
  taken.refused = std::max(taken.refused, refused);
}

/// The multiplier keeps a source with a small number apart from a member with that number.
Origin Producers::of_load(std::uint64_t source, Position next) {
  return {source * 0x9E3779B97F4A7C15ULL, kLoad, next};
}

Position Producers::loaded(std::uint64_t source) const {
  const auto found = taken_.find(of_load(source, 0).member);
  return found == taken_.end() || found->second.incarnation != kLoad ? 1 : found->second.last;
}

/// The complement of the member's id keeps its purges apart from its publishes.
void Producers::note_purge(const Origin& id, std::uint64_t removed) {
  if (id.sequence != 0) taken_[~id.member] = {id.incarnation, id.sequence, removed};
}

std::optional<std::uint64_t> Producers::purged_by(const Origin& id) const {
  const auto found = taken_.find(~id.member);
  if (id.sequence == 0 || found == taken_.end()) return std::nullopt;
  const Taken& last = found->second;
  if (last.incarnation != id.incarnation || last.last < id.sequence) return std::nullopt;
  return last.last == id.sequence ? last.refused : 0;
}

std::vector<std::pair<Origin, std::uint64_t>> Producers::publishes_as_purges() const {
  std::vector<std::pair<Origin, std::uint64_t>> all;
  for (const auto& [member, taken] : taken_)
    if (expected_.contains(member) && taken.last != 0)
      all.emplace_back(Origin{~member, taken.incarnation, taken.last}, taken.refused);
  return all;
}

std::string Producers::encode() const {
  std::string out(1, static_cast<char>(kVersion));
  put_varint(out, taken_.size());
  for (const auto& [member, taken] : taken_)
    for (const std::uint64_t v : {member, taken.incarnation, taken.last, taken.refused}) put_varint(out, v);
  return out;
}

Result<void> Producers::restore(std::string_view row) {
  ByteReader in(row);
  if (in.u8() != kVersion)
    return make_error(Errc::unsupported, "queue checkpoint: producers' row of an unknown version");
  const std::uint64_t n = take_varint(in);
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    const std::uint64_t member = take_varint(in);
    Taken taken;
    taken.incarnation = take_varint(in);
    taken.last = take_varint(in);
    taken.refused = take_varint(in);
    taken_[member] = taken;
  }
  if (!in.ok() || !in.at_end()) return make_error(Errc::corruption, "queue checkpoint: damaged producers' row");
  return {};
}

}  // namespace warren::broker
