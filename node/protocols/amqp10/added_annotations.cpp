#include "node/protocols/amqp10/added_annotations.h"

#include <iterator>

#include "node/wire/amqp10/types/writer.h"

namespace warren::amqp10 {
namespace {

constexpr std::size_t kAnnotationEntryCost = 160;

}  // namespace

bool AddedAnnotations::merge(const Key& message, const Value& map) {
  if (map.payload().size() > kMessageBytesMax) return false;
  std::map<std::string_view, Value> all;
  for (Reader pairs : {Reader(find(message)), map.items()})
    while (!pairs.at_end() && !pairs.failed()) {
      const std::string_view name = pairs.next().as_text().value_or("");
      const Value value = pairs.next();
      if (name.starts_with("x-")) all.insert_or_assign(name, value);
    }
  std::string merged;
  Writer w(merged);
  for (const auto& [name, value] : all) w.symbol(name).value(value);
  if (merged.size() > kMessageBytesMax) return false;
  erase(message);
  bytes_ += merged.size() + kAnnotationEntryCost;
  entries_.emplace_back(message, std::move(merged));
  index_.emplace(message, std::prev(entries_.end()));
  while (bytes_ > kBytesMax) erase(Key(entries_.front().first));
  return true;
}

std::string_view AddedAnnotations::find(const Key& message) const {
  const auto found = index_.find(message);
  return found == index_.end() ? std::string_view() : found->second->second;
}

void AddedAnnotations::erase(const Key& message) {
  const auto entry = index_.extract(message);
  if (entry.empty()) return;
  bytes_ -= entry.mapped()->second.size() + kAnnotationEntryCost;
  entries_.erase(entry.mapped());
}

}  // namespace warren::amqp10
