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

/// Ascends with the age of the oldest message, and is the same whenever it is computed.
inline SortKey age_key(const broker::QueueProgress& progress) {
  const Millis arrived_ms = progress.oldest_arrived_ms;
  return SortKey::of(-static_cast<double>(arrived_ms == 0 ? INT64_MAX : arrived_ms));
}

/// A column that only the queue itself knows: a number, or its state.
struct FigureColumn {
  using Number = double (*)(const broker::QueueFigures&, const broker::QueueCounters&);
  Number number{nullptr};  ///< null: the state, or the age
  bool is_age{false};

  SortKey key(const broker::QueueStats& stats) const {
    if (is_age) return age_key(stats.progress);
    return number == nullptr ? SortKey::of(stats.state)
                             : SortKey::of(number(stats, stats.counters));
  }
};
std::optional<FigureColumn> figure_column(std::string_view column);

/// For a column that is a rate, returns the index in QueueColumns of the underlying counter.
std::optional<std::size_t> rate_column(std::string_view column);

}  // namespace warren::server
