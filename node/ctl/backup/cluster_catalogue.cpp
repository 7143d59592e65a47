#include "node/ctl/backup/cluster_catalogue.h"

#include <fmt/format.h>

#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"

namespace warren::ctl {

std::set<backup::QueueName> ClusterCatalogue::exchange_stores() const {
  std::set<backup::QueueName> stores;
  for (const auto& [name, queue] : queues)
    if (name.delayed) stores.insert(name);
  return stores;
}

Result<ClusterCatalogue> read_catalogue(ClusterLink& link, const std::string& restore) {
  auto answer = link.call("backup_catalogue", {{"restore", restore}});
  if (!answer) return answer.error();
  ClusterCatalogue catalogue;
  for (const json::value& row : array_in(*answer, "queues")) {
    std::string type = backup::text_field(row, "type");
    const backup::QueueName name{backup::text_field(row, "vhost"), backup::text_field(row, "name"),
                                 type == "delayed"};
    catalogue.queues[name] = {number_in(row, "uid"), std::move(type)};
  }
  if (answer->is_object()) answer->get_object().erase("queues");
  catalogue.facts = std::move(*answer);
  return catalogue;
}

std::optional<Error> item_error(const json::value& item) {
  if (!item.is_object()) return make_error(Errc::internal, "the node's answer is not complete");
  const json::string* name = value_in(item, "error").if_string();
  if (name == nullptr) return std::nullopt;
  Error error{Errc::internal, backup::text_field(item, "text")};
  for (int code = 1; code <= static_cast<int>(Errc::internal); ++code)
    if (*name == errc_name(static_cast<Errc>(code))) error.code = static_cast<Errc>(code);
  return error;
}

Error about_queue(const backup::QueueName& queue, Error error) {
  error.text = fmt::format("{}: {}", describe(queue), error.text);
  return error;
}

}  // namespace warren::ctl
