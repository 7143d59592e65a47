#include "node/ctl/backup/message_loader.h"

#include <random>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"
#include "node/backup/json_fields.h"
#include "node/message/contents_slice.h"

namespace warren::ctl {
namespace {

constexpr std::size_t kItemsPerLoad = 256;
constexpr std::size_t kLoadBatchBytes = std::size_t{5} << 20;
static_assert(kLoadBatchBytes <= broker::kLoadCallBytes);
constexpr Millis kLoadMs = 60'000;

json::object load_item(const LoadTarget& target, std::size_t size) {
  json::object item{
      {"uid", target.uid}, {"source", target.source}, {"size", size}, {"protects", true}};
  if (target.unused_at) item["unused_at"] = *target.unused_at;
  if (!target.restore.empty()) item["restore"] = target.restore;
  return item;
}

}  // namespace

Result<> MessageLoader::ask(const std::vector<LoadTarget*>& targets) {
  for (LoadTarget* target : targets)
    if (target->uid != 0)
      if (auto added = add(*target, {}); !added) return added;
  return flush();
}

Result<> MessageLoader::add(LoadTarget& target, const std::string& slice) {
  if (items_.size() == kItemsPerLoad || bytes_.size() + slice.size() > kLoadBatchBytes)
    if (auto flushed = flush(); !flushed) return flushed;
  if (slice.size() > broker::kLoadCallBytes) return load_in_parts(target, slice);
  items_.push_back({&target, slice.size()});
  bytes_.append(slice);
  return {};
}

Result<> MessageLoader::flush() {
  if (items_.empty()) return {};
  json::array list;
  for (const Item& item : items_) list.push_back(load_item(*item.target, item.size));
  json::object args;
  args["queues"] = std::move(list);
  args[transport::kRawBytesKey] = std::move(bytes_);
  Result<> sent;
  Patience waiting = link_.patience();
  do sent = send(args, items_);
  while (!sent && waiting.retry(sent.error()));
  bytes_ = std::move(args[transport::kRawBytesKey].as_string());  // keeps the buffer
  bytes_.clear();
  items_.clear();
  return sent;
}

Result<> MessageLoader::load_in_parts(LoadTarget& target, std::string_view slice) {
  std::random_device random;
  Result<> sent;
  Patience waiting = link_.patience();
  do {
    const std::uint64_t upload = (std::uint64_t{random()} << 31) + random() + 1;
    sent = {};
    for (std::size_t offset = 0; sent && offset < slice.size(); offset += kLoadBatchBytes) {
      const std::string_view part = slice.substr(offset, kLoadBatchBytes);
      json::object item = load_item(target, part.size());
      item["upload"] = upload;
      item["total"] = slice.size();
      item["offset"] = offset;
      json::object args;
      args["queues"].emplace_array().push_back(std::move(item));
      args[transport::kRawBytesKey] = part;
      sent = send(args, {{&target, part.size()}});
    }
  } while (!sent && waiting.retry(sent.error()));
  return sent;
}

Result<> MessageLoader::send(const json::object& args, const std::vector<Item>& items) {
  const auto answer = link_.call("load_contents", args, {}, kLoadMs);
  if (!answer) return answer.error();
  const json::array& results = array_in(*answer, "queues");
  if (results.size() != items.size())
    return make_error(Errc::internal, "the node's answer to load_contents is not complete");
  for (std::size_t i = 0; i < items.size(); ++i) {
    LoadTarget& target = *items[i].target;
    if (auto error = item_error(results[i])) return about_queue(target.name, std::move(*error));
    if (flag_in(results[i], "staged")) continue;
    if (flag_in(results[i], "gap"))
      return about_queue(
          target.name, make_error(Errc::unavailable, "it lacks messages that were loaded before"));
    target.next = number_in(results[i], "next");
    target.held = number_in(results[i], "messages");
    target.published = number_in(results[i], "published");
    target.end = number_in(results[i], "end");
  }
  return {};
}

}  // namespace warren::ctl
