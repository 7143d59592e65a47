// The control method that lists deprecated features.

#include "node/access/restrictions.h"
#include "node/control/admin.h"

namespace warren::server {

namespace {

void list_deprecated_features(AdminCall& call) {
  const access::Restrictions& restrictions = call.broker().options().access.restrictions;
  for (const auto& [name, description] : access::kDeprecatedFeatures) {
    if (call.flag("used") && !access::is_feature_used(name, call.broker().catalogue())) continue;
    call.sink->row({{"name", name},
                    {"desc", description},
                    {"deprecation_phase", "permitted_by_default"},
                    {"state", restrictions.permit(name) ? "permitted" : "denied"},
                    {"doc_url", ""},
                    {"provided_by", "rabbit"}});
  }
  call.sink->done(boost::json::object{});
}

}  // namespace

void add_deprecated_feature_methods(AdminTable& table) {
  table["list_deprecated_features"] = reading(Needs::app, list_deprecated_features);
}

}  // namespace warren::server
