#include "node/shovel/unsettled.h"

namespace warren::shovel {

void Unsettled::settle_one(Entry& entry, bool accepted) {
  if (entry.state != State::sent) return;
  entry.state = accepted ? State::accepted : State::refused;
  --sent_;
  ++(accepted ? accepted_ : refused_);
}

bool Unsettled::settle(std::uint64_t number, bool multiple, bool accepted) {
  if (number >= first_ + entries_.size() || number == 0) return false;
  for (auto at = multiple ? overtaken_.begin() : overtaken_.find(number);
       at != overtaken_.end() && at->first <= number; ++at)
    settle_one(at->second, accepted);
  if (number < first_) return true;
  const std::size_t last = number - first_;
  for (std::size_t i = multiple ? 0 : last; i <= last; ++i) settle_one(entries_[i], accepted);
  return true;
}

std::vector<std::uint64_t> Unsettled::take_refused() {
  std::vector<std::uint64_t> tags;
  if (refused_ == 0) return tags;
  std::erase_if(overtaken_, [&tags](const auto& passed) {
    if (passed.second.state == State::refused) tags.push_back(passed.second.tag);
    return passed.second.state == State::refused;
  });
  for (Entry& entry : entries_) {
    if (entry.state != State::refused) continue;
    entry.state = State::returned;
    tags.push_back(entry.tag);
  }
  refused_ = 0;
  return tags;
}

std::optional<std::uint64_t> Unsettled::take_accepted(std::size_t most) {
  std::optional<std::uint64_t> last;
  while (!entries_.empty() && overtaken_.empty()) {
    const Entry& entry = entries_.front();
    if (entry.state == State::accepted && most > 0) {
      last = entry.tag;
      --most;
      --accepted_;
    } else if (entry.state != State::returned) {
      break;
    }
    entries_.pop_front();
    ++first_;
  }
  return last;
}

std::vector<std::uint64_t> Unsettled::take_each_accepted() {
  std::vector<std::uint64_t> tags;
  if (accepted_ == 0) return tags;
  std::erase_if(overtaken_, [&tags](const auto& passed) {
    if (passed.second.state == State::accepted) tags.push_back(passed.second.tag);
    return passed.second.state == State::accepted;
  });
  for (; tags.size() < accepted_; entries_.pop_front(), ++first_) {
    const Entry& entry = entries_.front();
    if (entry.state == State::accepted)
      tags.push_back(entry.tag);
    else if (entry.state != State::returned)
      overtaken_.emplace_hint(overtaken_.end(), first_, entry);
  }
  accepted_ = 0;
  return tags;
}

}  // namespace warren::shovel
