#include "node/migration/core/scope.h"

#include <algorithm>

namespace warren::migration {

void Scope::filter(json::value& page) const {
  if (is_whole_broker()) return;
  const auto filter_rows = [this](json::array& rows, std::string_view section) {
    const auto is_excluded = [&](const json::value& item) {
      const json::object& row = object_of(item);
      if (section == "global_parameters") return text_in(row, "name") == "cluster_name";
      const std::string vhost = text_in(row, section == "vhosts" ? "name" : "vhost");
      return !vhost.empty() && !includes(vhost);
    };
    rows.erase(std::remove_if(rows.begin(), rows.end(), is_excluded), rows.end());
  };
  if (page.is_array()) filter_rows(page.get_array(), "");
  if (!page.is_object()) return;
  for (auto& section : page.get_object())
    if (section.value().is_array()) filter_rows(section.value().get_array(), section.key());
}

}  // namespace warren::migration
