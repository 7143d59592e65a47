#pragma once
// The sort keys of queue listings, read from a queue without building its row.

#include <functional>
#include <optional>
#include <string_view>

#include "node/broker/broker.h"
#include "node/stats/ranking.h"

namespace warren::server {

/// A column that comes from the queue's definition, so every member knows it. definition_column()
/// returns nothing for other columns.
using DefColumn = std::function<SortKey(const broker::Broker&, const metadata::QueueDef&)>;
std::optional<DefColumn> definition_column(std::string_view column);

/// A column that only the queue itself knows: a number, or its state.
struct FigureColumn {
  using Number = double (*)(const broker::QueueFigures&, const broker::QueueCounters&);
  Number number{nullptr};  ///< null: the state

  SortKey key(const broker::QueueStats& stats) const {
    return number == nullptr ? SortKey::of(stats.state)
                             : SortKey::of(number(stats, stats.counters));
  }
};
std::optional<FigureColumn> figure_column(std::string_view column);

/// For a column that is a rate, returns the index in QueueColumns of the underlying counter.
std::optional<std::size_t> rate_column(std::string_view column);

}  // namespace warren::server
