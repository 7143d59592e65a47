#include "node/cluster_access/cluster_access.h"

#include <utility>

#include "base/error_cause.h"

namespace warren::cluster_access {

void commit_all(ClusterAccess& env, std::vector<metadata::Command> commands, Done done) {
  if (commands.empty()) return done({});
  env.propose(std::move(commands),
              [done = std::move(done)](const std::vector<Result<void>>& results) {
                for (const Result<void>& result : results)
                  if (!result) return done(result);
                done({});
              });
}

json::array to_json_array(const std::vector<std::string>& texts) {
  return json::array(texts.begin(), texts.end());
}

json::object failure_fields(const Error& error) {
  return {
      {"error", errc_name(error.code)}, {"text", error.text}, {"cause", wire_name(error.cause)}};
}

Result<void> failure_in(const json::object& object) {
  const std::string name = text_in(object, "error");
  if (name.empty()) return {};
  Errc code = Errc::invalid_argument;
  while (code != Errc::internal && name != errc_name(code))
    code = static_cast<Errc>(static_cast<int>(code) + 1);
  return received_error(code, text_in(object, "text"), text_in(object, "cause"));
}

}  // namespace warren::cluster_access
