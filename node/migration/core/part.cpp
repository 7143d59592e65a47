#include "node/migration/core/part.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace warren::migration {

namespace {

constexpr std::size_t kRowsMax = 500, kRowConsumersMax = 10;

}  // namespace

void Sentences::add(std::string sentence) {
  if (kept_.size() < limit_)
    kept_.push_back(std::move(sentence));
  else
    ++omitted_;
}

std::vector<std::string> Sentences::all() const {
  std::vector<std::string> all = kept_;
  if (omitted_ != 0) all.push_back(fmt::format("and {} more", omitted_));
  return all;
}

std::string Sentences::lines() const {
  std::string text;
  for (const std::string& sentence : all()) text += "\n  - " + one_line(sentence);
  return text;
}

Counts& Counts::operator+=(const Counts& more) {
  left += more.left;
  moved += more.moved;
  returned += more.returned;
  duplicates += more.duplicates;
  return *this;
}

void Report::add(const Row& row) {
  const Counts& counts = row.counts;
  ++row_count;
  if (!row.error.empty()) ++failed_rows;
  totals += counts;
  json::array& rows = counts.left != 0 || !row.error.empty() ? open_rows_ : settled_rows_;
  if (estate_ == nullptr || rows.size() == kRowsMax) return;
  json::array consumers;
  if (const auto old = estate_->queues.find(row.queue); old != estate_->queues.end())
    for (std::size_t i = 0; i < std::min(old->second.consumers.size(), kRowConsumersMax); ++i)
      consumers.emplace_back(old->second.consumers[i]);
  rows.push_back(json::object{{"vhost", row.queue.vhost},
                              {"name", row.queue.name},
                              {"type", row.type},
                              {"state", row.state},
                              {"error", row.error},
                              {"left", counts.left},
                              {"moved", counts.moved},
                              {"returned", counts.returned},
                              {"duplicates", counts.duplicates},
                              {"old_consumers", std::move(consumers)}});
}

json::array Report::take_rows() {
  for (json::value& row : settled_rows_)
    if (open_rows_.size() < kRowsMax) open_rows_.push_back(std::move(row));
  return std::move(open_rows_);
}

}  // namespace warren::migration
