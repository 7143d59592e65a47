#pragma once
// What several planners read from the rows of list_queues.

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>

#include "base/plumbing/json_reader.h"
#include "node/ctl/invocation/dry_run.h"

namespace warren::ctl {

/// An estimate counts as unknown, because the command may destroy more.
inline std::optional<std::uint64_t> exact_figure_in(const json::value& queue,
                                                    std::string_view column) {
  if (member_in(queue, "counts") != nullptr || !value_in(queue, column).is_number())
    return std::nullopt;
  return number_in(queue, column);
}

inline std::string queue_words(const json::value& queue) {
  return fmt::format("queue '{}' in vhost '{}'", text_in(queue, "name"), text_in(queue, "vhost"));
}

/// The row of a queue of the command's virtual host. A missing queue fails the command.
inline json::value required_queue(DryRun& run, const std::string& name) {
  json::array rows = run.list("list_queues", {{"vhost", run.vhost()}, {"name", name}});
  if (!rows.empty()) return std::move(rows.front());
  run.refuse(fmt::format("no queue '{}' in vhost '{}'", name, run.vhost()));
  return {};
}

}  // namespace warren::ctl
