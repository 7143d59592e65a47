#pragma once
// The users and operator policies that each new virtual host gets, from the settings default_users
// and default_policies.

#include <string>
#include <vector>

namespace warren::config {

class Config;
struct Entry;

struct DefaultUserSettings {
  std::string name;
  std::string vhost_pattern{".*"}, configure{".*"}, write{".*"}, read{".*"};
  std::string password{};  ///< empty: the user cannot log in with a password
  std::vector<std::string> tags{};
};

struct DefaultPolicySettings {
  std::string name;
  std::string vhost_pattern{".*"}, queue_pattern{".*"}, apply_to{"all"};
  std::string definition{};  ///< a JSON object
};

/// Returns what is wrong with an entry of these settings. The text is empty for a valid entry, and
/// for that of any other setting.
std::string fault_of_vhost_default(const Entry& entry);

/// Both require that no entry has a fault.
std::vector<DefaultUserSettings> default_users_of(const Config& config);
std::vector<DefaultPolicySettings> default_policies_of(const Config& config);

}  // namespace warren::config
