#include "node/broker/definitions/protected_shovels.h"

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/shovel/definition.h"

namespace warren::broker {

bool is_protected_shovel(const metadata::Catalogue& catalogue, std::string_view vhost,
                         std::string_view name) {
  const metadata::ParameterDef* found = find_parameter(
      catalogue, std::string(vhost), std::string(shovel::kComponent), std::string(name));
  return found != nullptr && flag_in(parsed_json(found->value), "internal");
}

}  // namespace warren::broker
