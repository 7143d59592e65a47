#include "node/broker/definitions/protected_shovels.h"

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/shovel/definition.h"

namespace warren::broker {

bool is_protected_shovel(const metadata::Catalogue& catalogue, std::string_view vhost,
                         std::string_view name) {
  for (const metadata::ParameterDef& one : catalogue.parameters()) {
    if (one.component != shovel::kComponent || one.vhost != vhost || one.name != name) continue;
    const boost::json::value value = parsed_json(one.value);
    return flag_in(value, "internal");
  }
  return false;
}

}  // namespace warren::broker
