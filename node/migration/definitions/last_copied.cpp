#include "node/migration/definitions/last_copied.h"

#include <fmt/format.h>

#include <charconv>
#include <set>
#include <utility>

#include "base/json_text.h"
#include "node/broker/definitions/migration_record.h"
#include "node/broker/routing/stable_hash.h"

namespace warren::migration {

namespace {

constexpr std::string_view kCopiedNote = "copied.";
constexpr std::uint64_t kIdentityBits = (std::uint64_t{1} << 40) - 1;
constexpr std::size_t kKeyDigits = 16, kEntryDigits = 24;

std::uint64_t vhost_bits(std::string_view vhost) {
  return broker::routing::stable_hash(vhost) & ~kIdentityBits;
}

std::uint64_t entry_key(std::string_view vhost, std::string_view identity) {
  return vhost_bits(vhost) | (broker::routing::stable_hash(identity) & kIdentityBits);
}

std::uint64_t hex_number(std::string_view digits) {
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number, 16);
  return number;
}

std::string entries_in(const std::string& note) {
  return note.empty() ? "" : text_in(object_of(parsed_json(note)), "entries");
}

}  // namespace

LastCopied::Notes LastCopied::stored_notes(const metadata::Catalogue& catalogue) {
  const std::string prefix = fmt::format("{}{}", broker::kMigrationRecordPrefix, kCopiedNote);
  Notes notes;
  for (metadata::ParameterDef& parameter : catalogue.parameters())
    if (parameter.vhost.empty() && parameter.name.starts_with(prefix))
      notes[hex_number(parameter.name.substr(prefix.size())) % notes.size()] =
          std::move(parameter.value);
  return notes;
}

LastCopied::LastCopied(const Notes& notes) {
  for (const std::string& note : notes) {
    const std::string entries = entries_in(note);
    for (std::string_view rest = entries; rest.size() >= kEntryDigits;
         rest.remove_prefix(kEntryDigits))
      digests_[hex_number(rest.substr(0, kKeyDigits))] = static_cast<std::uint32_t>(
          hex_number(rest.substr(kKeyDigits, kEntryDigits - kKeyDigits)));
  }
}

std::optional<std::uint32_t> LastCopied::find(std::string_view vhost,
                                              std::string_view identity) const {
  const auto found = digests_.find(entry_key(vhost, identity));
  return found == digests_.end() ? std::nullopt : std::optional(found->second);
}

void LastCopied::set(std::string_view vhost, std::string_view identity, std::uint32_t digest) {
  digests_[entry_key(vhost, identity)] = digest;
}

LastCopied LastCopied::outside_of(const Scope& scope) const {
  LastCopied others;
  if (scope.is_whole_broker()) return others;
  std::set<std::uint64_t> inside{vhost_bits("")};
  for (const std::string& vhost : scope.vhosts) inside.insert(vhost_bits(vhost));
  for (const auto& entry : digests_)
    if (!inside.contains(entry.first & ~kIdentityBits)) others.digests_.insert(entry);
  return others;
}

std::vector<metadata::Command> LastCopied::updates(const Notes& stored) const {
  Notes entries;
  for (const auto& [key, digest] : digests_)
    entries[key % entries.size()] += fmt::format("{:016x}{:08x}", key, digest);
  std::vector<metadata::Command> commands;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (entries[i] == entries_in(stored[i])) continue;
    json::object note;
    note["entries"] = entries[i];
    commands.push_back(put_note(fmt::format("{}{:x}", kCopiedNote, i), note));
  }
  return commands;
}

}  // namespace warren::migration
