#include "base/error_cause.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>

namespace warren {

namespace {

/// The words by which a cause travels. Released programs send and expect them, so they must stay.
struct WireForm {
  enum class Place { start, end, anywhere };

  Cause cause;
  std::optional<Errc> code;  ///< empty if the cause comes with several codes
  Place place;
  std::string_view words;

  bool matches(Errc received, std::string_view text) const {
    if (code && *code != received) return false;
    if (place == Place::start) return text.starts_with(words);
    return place == Place::end ? text.ends_with(words) : text.find(words) != std::string_view::npos;
  }
};

constexpr std::string_view kUnreachableTarget = "target_unreachable: ";

constexpr auto kWireForms = [] {
  using enum Cause;
  using enum WireForm::Place;
  return std::to_array<WireForm>({
      {app_not_running, {}, start, "app_not_running:"},
      {app_not_running, Errc::permission_denied, end, "its application is stopped or starting"},
      {app_running, {}, start, "app_running:"},
      {node_not_offline, {}, start, "online_node_offline_flag"},
      {join_to_itself, {}, start, "cannot_cluster_node_with_itself"},
      {join_target_unreachable, {}, start, kUnreachableTarget},
      {put_back_in_time, Errc::conflict, start, "put back in time"},
      {backend_pending, Errc::unavailable, start, "the authorisation backend has not answered yet"},
      {no_such_user, Errc::not_found, start, "User "},
      {no_such_vhost, Errc::not_found, start, "Virtual host "},
      {validation_failed, Errc::invalid_argument, start, "Validation failed"},
      {in_use, Errc::conflict, end, " in use"},
      {not_empty, Errc::conflict, end, " not empty"},
      {load_refused_by_alarm, Errc::unavailable, anywhere, "no messages are added"},
  });
}();

}  // namespace

Error received_error(Errc code, std::string text) {
  for (const WireForm& form : kWireForms)
    if (form.matches(code, text)) return make_error(code, std::move(text), form.cause);
  return make_error(code, std::move(text));
}

Error to_error(const UnreachableTarget& target) {
  return make_error(target.why.code,
                    std::string(kUnreachableTarget) + target.node + ": " + target.why.text,
                    Cause::join_target_unreachable);
}

UnreachableTarget unreachable_target_of(const Error& error) {
  const std::string rest = error.text.substr(kUnreachableTarget.size());
  const std::size_t end = rest.find(": ");
  return {rest.substr(0, end),
          make_error(error.code, end == std::string::npos ? "" : rest.substr(end + 2))};
}

bool is_failed_row_result(std::string_view result) { return result.starts_with("error: "); }

}  // namespace warren
