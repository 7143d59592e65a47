#include "node/config/image_variables.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "node/config/formats/text_file.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

struct ImageVariable {
  const char* name;  ///< without RABBITMQ_
  const char* key;
};

constexpr std::array kSsl{ImageVariable{"SSL_CACERTFILE", "cacertfile"},
                          ImageVariable{"SSL_CERTFILE", "certfile"},
                          ImageVariable{"SSL_KEYFILE", "keyfile"},
                          ImageVariable{"SSL_DEPTH", "depth"},
                          ImageVariable{"SSL_VERIFY", "verify"},
                          ImageVariable{"SSL_FAIL_IF_NO_PEER_CERT", "fail_if_no_peer_cert"}};
constexpr const char* kWatermark = "VM_MEMORY_HIGH_WATERMARK";
constexpr std::array kFiles{ImageVariable{"DEFAULT_USER_FILE", "default_user"},
                            ImageVariable{"DEFAULT_PASS_FILE", "default_pass"}};

class Reader {
 public:
  explicit Reader(const EnvView& env) : env_(env) {}

  /// The variable's value, empty when it is unset.
  std::string get(const std::string& name) const {
    const auto it = env_.find("RABBITMQ_" + name);
    return it == env_.end() ? "" : it->second;
  }
  void put(const std::string& name, std::string key, std::string value) {
    out.push_back(
        {std::move(key), std::move(value), Origin{OriginKind::environment, "RABBITMQ_" + name}});
  }
  /// Translates the RABBITMQ_SSL_* or RABBITMQ_MANAGEMENT_SSL_* variables. If a certificate is
  /// given, the port uses TLS.
  void tls(const std::string& group, const std::string& prefix, const std::string& port_key,
           const std::string& port) {
    for (const auto& variable : kSsl)
      if (const std::string value = get(group + variable.name); !value.empty())
        put(group + variable.name, fmt::format("{}.{}", prefix, variable.key), value);
    if (const std::string name = group + "SSL_CERTFILE"; !get(name).empty())
      put(name, port_key, port);
  }

  std::vector<VariableSetting> out;

 private:
  const EnvView& env_;
};

}  // namespace

bool is_image_variable(std::string_view name) {
  const auto is = [&](const ImageVariable& variable) { return name == variable.name; };
  if (name == kWatermark || std::any_of(kFiles.begin(), kFiles.end(), is)) return true;
  if (constexpr std::string_view kGroup = "MANAGEMENT_"; name.starts_with(kGroup))
    name.remove_prefix(kGroup.size());
  return std::any_of(kSsl.begin(), kSsl.end(), is);
}

Result<std::vector<VariableSetting>> image_settings(const EnvView& env, const FileSystem& files) {
  Reader reader(env);
  reader.tls("", "ssl_options", "listeners.ssl.default", "5671");
  reader.tls("MANAGEMENT_", "management.ssl", "management.ssl.port", "15671");
  if (std::string value = reader.get(kWatermark); !value.empty()) {
    // 0.4 or 40% is a fraction of the memory. Any other value is a size.
    const bool percent = value.ends_with('%');
    if (percent) value.pop_back();
    const auto number = parse_decimal(value);
    const bool share = percent || (number && *number <= 1.0);
    if (percent && number) value = fmt::format("{}", *number / 100);
    reader.put(kWatermark,
               share ? "vm_memory_high_watermark.relative" : "vm_memory_high_watermark.absolute",
               value);
  }
  for (const auto& variable : kFiles) {
    const std::string path = reader.get(variable.name);
    if (path.empty()) continue;
    auto text = read_text(files, path);
    if (!text)
      return make_error(text.error().code,
                        fmt::format("env RABBITMQ_{}: {}", variable.name, text.error().text));
    reader.put(variable.name, variable.key, text->substr(0, text->find_first_of("\r\n")));
  }
  return std::move(reader.out);
}

}  // namespace warren::config
