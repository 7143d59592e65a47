#include "node/runtime/rename_guard.h"

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "cluster/membership/renamed_host.h"

namespace warren::server {

namespace {

/// A directory that cannot be read belongs to another user, or to no node.
std::vector<membership::NodeDirectory> directories_of_other_hosts(const config::NodeEnv& env) {
  std::vector<membership::NodeDirectory> found;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(env.data_base, failed), end; !failed && at != end;
       at.increment(failed)) {
    const std::string name = at->path().filename(), path = at->path();
    if (!membership::differ_only_in_host(env.node_name, name)) continue;
    auto state = membership::StateFile(path).read();
    if (state && *state)
      found.push_back({name, path, std::move(**state), !membership::StateLock::take(path)});
  }
  return found;
}

}  // namespace

Result<void> check_host_not_renamed(const config::NodeEnv& env, Logger& log) {
  const config::VariableValue* named = env.variable("MNESIA_DIR");
  if (named != nullptr && named->origin.kind != config::OriginKind::default_value) return {};
  const auto others = directories_of_other_hosts(env);
  if (others.empty()) return {};
  const auto state = membership::StateFile(env.data_dir).read();
  if (!state) return state.error();
  const auto former = membership::find_former_name(
      {env.node_name, env.data_dir, state->value_or(membership::LocalState{})},
      config::host_info(config::process_environment()).short_name, others);
  if (!former) return {};
  if (former->refuses_start) return make_error(Errc::conflict, former->text);
  log.warning(LogArea::general, "{}", former->text);
  return {};
}

}  // namespace warren::server
