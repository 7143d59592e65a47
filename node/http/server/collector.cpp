#include "node/http/server/collector.h"

#include "node/control/admin.h"

namespace warren::http {

void Collector::call_method(Call& call, std::string_view method, const boost::json::object& args,
                            const std::shared_ptr<Collector>& sink) {
  sink->disclosure_ = Disclosure::of(call, method);
  server::handle_admin_call(call.node, std::string(method), args, sink);
}

bool Collector::row(const boost::json::object& row) {
  if (ended) return false;
  std::optional<boost::json::object> filtered;
  if (disclosure_) disclosure_->filter(filtered.emplace(row));
  if (disclosure_ && disclosure_->pending()) {
    fail(*disclosure_->pending());
    return false;
  }
  const boost::json::object& shown = filtered ? *filtered : row;
  on_row ? on_row(shown) : rows.push_back(shown);
  return true;
}

void Collector::done(const boost::json::value& value) {
  if (ended) return;
  result = value;
  if (disclosure_ && result.is_object()) disclosure_->filter(result.get_object());
  finish();
}

void Collector::on_failure(const Error& why) {
  if (ended) return;
  error = why;
  finish();
}

}  // namespace warren::http
