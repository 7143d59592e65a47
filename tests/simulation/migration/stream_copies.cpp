#include "tests/simulation/migration/stream_copies.h"

#include <algorithm>

#include "node/migration/core/record.h"
#include "node/queues/stream/pack_messages.h"
#include "tests/simulation/standby/contents_calls.h"

namespace warren::simulation::sites {

bool StreamCopies::read() {
  copies_.clear();
  for (Cluster* site : {&old_, &here_}) {
    const auto visit = [&copy = copies_[site]](broker::Position position,
                                               const broker::MessageView& record) {
      const auto add = [&](const broker::MessageView& message) {
        copy.emplace_back(position++ - 1, std::stoul(std::string(message.body())));
      };
      const auto pack = broker::read_pack(record);
      if (!pack) return add(record);
      broker::PackMessages messages(*pack, 0, kStream, 0);
      for (auto one = messages.take(); one.record; one = messages.take())
        add(broker::MessageView(one.record->data()));
    };
    if (!visit_messages(*site, kStream, visit)) return false;
  }
  return true;
}

std::uint64_t StreamCopies::check(const boost::json::object& account, const Cluster& filled,
                                  bool may_duplicate) {
  boost::json::object row;
  for (const auto& item : array_in(account, "queues"))
    if (text_in(item.as_object(), "name") == kStream) row = item.as_object();
  const std::uint64_t reported = number_in(row, "duplicates");
  check_messages(filled, may_duplicate ? reported : 0);
  check_offsets(account);
  for (const auto& [site, earlier] : checked_) check_prefix(*site, earlier, "offsets-are-kept");
  for (const auto& [reader, seen] : history_.readings)
    check_prefix(*reader.second, seen, "readers-miss-nothing");
  checked_ = copies_;
  if (&filled == &here_) equal_below_ = std::min(equal_below_, copies_.at(&old_).size());
  return reported;
}

void StreamCopies::check_messages(const Cluster& site, std::uint64_t duplicates_max) const {
  std::set<std::size_t> found;
  for (const auto& [offset, message] : copies_.at(&site)) found.insert(message);
  for (const std::size_t message : history_.confirmed_in(kStream))
    if (!found.contains(message))
      throw Violation{"confirmed-is-kept",
                      fmt::format("the stream of {} lacks message {}", site.name, message)};
  const std::size_t duplicates = copies_.at(&site).size() - found.size();
  const std::string text =
      fmt::format("the stream of {} has {} messages and {} duplicates, of which {} are excused",
                  site.name, found.size(), duplicates, duplicates_max);
  site.world.trace("{}", text);
  if (duplicates > duplicates_max) throw Violation{"duplicates-are-counted", text};
}

void StreamCopies::check_offsets(const boost::json::object& account) const {
  constexpr std::string_view kCaution = "has other offsets on each broker from offset ";
  std::uint64_t named = UINT64_MAX;
  for (const std::string& text : texts_in(account, "left_behind"))
    if (const std::size_t at = text.find(kCaution); at != std::string::npos)
      named = std::stoull(text.substr(at + kCaution.size()));
  if (named < equal_below_)
    throw Violation{"offsets-are-kept", fmt::format("the account gives up offset {}", named)};
  const StreamMessages &old = copies_.at(&old_), &here = copies_.at(&here_);
  for (std::size_t offset = 0; offset < std::min({old.size(), here.size(), named}); ++offset)
    if (old[offset] != here[offset])
      throw Violation{"offsets-are-kept", fmt::format("the copies differ at offset {}", offset)};
}

void StreamCopies::check_prefix(const Cluster& site, const StreamMessages& seen,
                                const char* invariant) const {
  if (const auto at = std::ranges::mismatch(seen, copies_.at(&site)).in1; at != seen.end())
    throw Violation{invariant, fmt::format("message {} at offset {} is not the next one on {}",
                                           at->second, at->first, site.name)};
}

}  // namespace warren::simulation::sites
