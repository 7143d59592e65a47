#include "node/standby/link/held_places.h"

#include <iterator>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/shovel_place.h"

namespace warren::standby {
namespace {

bool is_same_pass(const boost::json::value& a, const boost::json::value& b) {
  return text_in(a, "job") == text_in(b, "job") && value_in(a, "pass") == value_in(b, "pass");
}

}  // namespace

metadata::ParameterDef HeldPlaces::admit(const std::string& key, metadata::ParameterDef parameter,
                                         const metadata::Catalogue& standby, Millis now) {
  if (!parameter.vhost.empty() || !parameter.name.starts_with(broker::kShovelPlacePrefix))
    return parameter;
  boost::json::value record = parsed_json(parameter.value);
  const metadata::ParameterDef* const own = find_global_parameter(standby, parameter.name);
  if (member_in(record, "offset") == nullptr || (own != nullptr && own->value == parameter.value)) {
    forget(key);
    return parameter;
  }
  std::vector<Held>& line = held_[key];
  if (!line.empty() && !is_same_pass(parsed_json(line.front().place.value), record)) line.clear();
  if (line.size() == 2) line.pop_back();
  line.push_back({now, parameter});
  if (own != nullptr && is_same_pass(parsed_json(own->value), record)) return *own;
  for (const char* field : {"offset", "fingerprint", "left"}) record.get_object().erase(field);
  parameter.value = json_text(record);
  return parameter;
}

void HeldPlaces::release(Millis complete_until, const Release& store) {
  for (auto at = held_.begin(); at != held_.end();) {
    std::vector<Held>& line = at->second;
    for (; !line.empty() && line.front().received < complete_until; line.erase(line.begin()))
      store(at->first, line.front().place);
    at = line.empty() ? held_.erase(at) : std::next(at);
  }
}

}  // namespace warren::standby
