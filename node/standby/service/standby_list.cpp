#include "node/standby/service/standby_list.h"

#include <algorithm>
#include <utility>

#include "base/encoding.h"

namespace warren::server {

StandbyList::Entry& StandbyList::put(const std::string& id, const boost::json::object& report,
                                     Millis now) {
  if (entries_.size() == kStandbysMax && !entries_.contains(id))
    entries_.erase(std::ranges::min_element(entries_, {},
                                            [](const auto& one) { return one.second.heard_at; }));
  Entry& entry = entries_[id];
  entry.lag_ms.reset();
  if (report.contains("lag_ms")) entry.lag_ms = integer_in(report, "lag_ms");
  entry.lag_messages.reset();
  if (report.contains("lag_messages")) entry.lag_messages = number_in(report, "lag_messages");
  entry.heard_at = now;
  return entry;
}

void StandbyList::heard(const standby::Hello& standby, const boost::json::object& report,
                        Millis now) {
  Entry& entry = put(to_hex(standby.id), report, now);
  entry.name = standby.name;
  entry.is_news = true;
}

boost::json::array StandbyList::take_news() {
  boost::json::array news;
  for (auto& [id, entry] : entries_) {
    if (!std::exchange(entry.is_news, false)) continue;
    boost::json::object row{{"id", id}, {"name", entry.name}};
    if (entry.lag_messages) row["lag_messages"] = *entry.lag_messages;
    if (entry.lag_ms) row["lag_ms"] = *entry.lag_ms;
    news.emplace_back(std::move(row));
  }
  return news;
}

void StandbyList::add_news(const boost::json::array& news, Millis now) {
  for (const boost::json::value& item : news)
    if (const boost::json::object* row = item.if_object())
      put(text_in(*row, "id"), *row, now).name = text_in(*row, "name");
}

boost::json::array StandbyList::rows(Millis now) const {
  boost::json::array rows;
  for (const auto& [id, entry] : entries_) {
    const Millis silence = now - entry.heard_at;
    const bool connected = silence <= kConnectedMs;
    boost::json::object row{{"name", entry.name},
                            {"connected", connected},
                            {"lag_seconds", nullptr},
                            {"lag_messages", nullptr}};
    if (connected && entry.lag_messages) row["lag_messages"] = *entry.lag_messages;
    if (entry.lag_ms)
      row["lag_seconds"] =
          (static_cast<double>(*entry.lag_ms) + static_cast<double>(connected ? 0 : silence)) /
          1000;
    rows.emplace_back(std::move(row));
  }
  return rows;
}

}  // namespace warren::server
