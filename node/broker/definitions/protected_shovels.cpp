#include "node/broker/definitions/protected_shovels.h"

#include "base/json_text.h"
#include "node/shovel/definition.h"

namespace warren::broker {

bool is_protected_shovel(const metadata::Catalogue& catalogue, std::string_view vhost,
                         std::string_view name) {
  for (const metadata::ParameterDef& one : catalogue.parameters()) {
    if (one.component != shovel::kComponent || one.vhost != vhost || one.name != name) continue;
    const boost::json::value value = parsed_json(one.value);
    const auto* internal = value.is_object() ? value.get_object().if_contains("internal") : nullptr;
    return internal != nullptr && internal->is_bool() && internal->get_bool();
  }
  return false;
}

}  // namespace warren::broker
