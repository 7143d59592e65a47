#pragma once
// The definitions of one queue and its bindings, as a restore of that queue imports them.

#include <string>
#include <vector>

#include "base/json_text.h"
#include "cluster/metadata/inert.h"
#include "node/broker/definitions/definitions.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation::combined {

class SavedDefinitions {
 public:
  SavedDefinitions(const metadata::Catalogue& catalogue, const std::string& queue, bool is_inert) {
    const boost::json::value all = parsed_json(broker::export_definitions(catalogue, {}, "/"));
    const auto rows_with_name = [&](const char* list, const char* field) {
      boost::json::array rows;
      for (const boost::json::value& row : all.at(list).as_array())
        if (row.at(field).as_string() == queue) rows.push_back(row);
      return rows;
    };
    boost::json::array queues = rows_with_name("queues", "name");
    if (is_inert) queues.at(0).at("arguments").as_object()[metadata::kInertArgument] = true;
    text_ = json_text(boost::json::object{{"queues", std::move(queues)},
                                          {"bindings", rows_with_name("bindings", "destination")}});
  }

  /// Returns no command if the catalogue has them all.
  std::vector<metadata::Command> import_into(const metadata::Catalogue& catalogue) const {
    auto commands = broker::import_definitions(text_, catalogue, {.vhost = "/"});
    if (!commands) throw Violation{"export-is-whole", commands.error().text};
    return std::move(*commands);
  }

 private:
  std::string text_;
};

}  // namespace warren::simulation::combined
