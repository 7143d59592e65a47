#include "node/runtime/rename_guard.h"

#include <unistd.h>

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "cluster/membership/renamed_host.h"
#include "cluster/replica/records.h"
#include "cluster/replica/transport.h"
#include "storage/disc/rescue_store.h"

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

bool is_variable_set(const config::NodeEnv& env, const char* name) {
  const config::VariableValue* value = env.variable(name);
  return value != nullptr && value->origin.kind != config::OriginKind::default_value;
}

/// Each durable queue has a replica group. A rescue opens the store without changing it.
bool stores_durable_queues(const std::string& data_dir, const std::string& scratch) {
  const auto opened = storage::open_for_rescue(data_dir + "/store", scratch);
  if (!opened) return false;
  const auto [from, to] = replica::group_key_range();
  const auto rows = opened->store->scan(storage::Keyspace::hard_state, from, to);
  for (; rows && (*rows)->valid(); (*rows)->next()) {
    const auto group = replica::group_of_key((*rows)->key());
    if (group && *group != replica::kMetadataGroup) return true;
  }
  return false;
}

}  // namespace

Result<void> check_host_not_renamed(const config::NodeEnv& env, bool loads_definitions,
                                    Logger& log) {
  if (is_variable_set(env, "MNESIA_DIR")) return {};
  const auto others = directories_of_other_hosts(env);
  if (others.empty()) return {};
  const auto state = membership::StateFile(env.data_dir).read();
  if (!state) return state.error();
  // Containers get new names routinely, and so do the clones of an image that loads definitions.
  const auto must_be_kept = [&](const membership::NodeDirectory& single) {
    return ::getpid() != 1 && !loads_definitions &&
           stores_durable_queues(single.path, env.data_base);
  };
  const auto former = membership::find_former_name(
      {env.node_name, env.data_dir, state->value_or(membership::LocalState{})},
      config::host_info(config::process_environment()).short_name, others, must_be_kept);
  if (!former) return {};
  if (former->refuses_start) return make_error(Errc::conflict, former->text);
  log.warning(LogArea::general, "{}", former->text);
  return {};
}

}  // namespace warren::server
