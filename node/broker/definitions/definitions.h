#pragma once
// Definitions: the whole topology as one JSON document, in the shape RabbitMQ's tools write and read
// (3.x and 4.x). Pure: text in, commands out, and back.

#include "base/release.h"
#include "base/result.h"
#include "base/table_json.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/metadata/walk.h"
#include "node/access/passwords.h"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::broker {

struct ProductInfo {
  std::string name{"Warren"};
  std::string version{release().version};
};

/// All of the catalogue but exclusive queues and what RabbitMQ predeclares. The document of one
/// `vhost` has no users and permissions, and its objects do not name it. Requires: it exists.
std::string export_definitions(const metadata::Catalogue& catalogue, const ProductInfo& product,
                               const std::optional<std::string>& vhost = {});

/// The same documents in pieces. The catalogue may change between two of them: the document is then of no single
/// moment, but each binding in it has both its ends.
class DefinitionsExport {
 public:
  /// `vhost`: of this one alone. Requires: it exists, and the catalogue outlives this.
  DefinitionsExport(const metadata::Catalogue& catalogue, const ProductInfo& product,
                    std::optional<std::string> vhost = {});
  DefinitionsExport(const DefinitionsExport&) = delete;
  DefinitionsExport& operator=(const DefinitionsExport&) = delete;
  /// Appends an object or less. False: that was the last.
  bool next(std::string& out);

 private:
  struct Section {
    const char* name;
    std::function<bool()> step;  ///< puts one item; false: that was the last
  };
  void plan();
  template <class Make, class ToJson>
  void add_list(const char* name, Make make, ToJson to_json);
  template <class Key, class Map, class ToJson>
  void add_objects(const char* name, Map metadata::Vhost::* map, ToJson to_json);
  boost::json::object named(const std::string& vhost, const std::string& name) const;
  std::vector<boost::json::object> parameters() const;
  bool is_listed(const metadata::QueueDef& def) const;
  std::optional<boost::json::object> queue(const metadata::QueueDef& def);
  std::optional<boost::json::object> exchange(const metadata::ExchangeDef& def);
  std::optional<boost::json::object> binding(const metadata::BindingDef& def);
  void put(const boost::json::object& item);

  const metadata::Catalogue& catalogue_;
  const metadata::QueueUid until_;  ///< queues below it were there at the beginning
  const std::optional<std::string> one_vhost_;
  std::vector<std::string> vhosts_;
  std::string head_;
  std::vector<Section> sections_;
  std::size_t section_{0};
  bool begun_{false}, first_{true};
  std::string* out_{nullptr};  ///< during next()
  std::set<std::pair<std::string, std::string>> exchanges_;  ///< that were listed: vhost, name
};

struct ImportOptions {
  std::string vhost;           ///< import into this one only; "" = a document of a whole cluster
  std::string user;            ///< who imports: owner of the declared objects
  access::RandomBytes random;  ///< salts of users that come with a plain password; may be empty
  std::string password_hashing{access::kDefaultHashing};
  std::string default_queue_type{"classic"};
  /// What was imported from there is remembered, and not imported again while it is the same.
  std::optional<std::string> source;
  /// Gets warnings about the compatibility level, and about bindings that were left out because one of their ends does
  /// not exist. It may be null.
  std::shared_ptr<std::vector<std::string>> left_out;
  /// If set, an object that cannot be imported is described here, and the import goes on without it.
  std::shared_ptr<std::vector<std::string>> refused;
  bool keeps_level{false};  ///< even an empty cluster does not take the document's compatibility level
  /// An earlier release may have accepted the objects, so they may exceed the limit on arguments.
  bool ignores_argument_limit{false};
};

/// Turns a document into the commands that are still needed, in an order that applies: an import of
/// what exists already gives none. Existing queues and exchanges are left as they are, users,
/// policies and parameters are replaced, vhosts keep what the document does not mention.
/// All or nothing: the commands were tried on a copy of the catalogue.
/// Errors: invalid_argument (not JSON, wrong shape, refused values), not_found (a vhost or exchange
///         that neither catalogue nor document has), exhausted, each naming the object.
Result<std::vector<metadata::Command>> import_definitions(std::string_view json,
                                                          const metadata::Catalogue& catalogue,
                                                          const ImportOptions& options);

// ---- values ---------------------------------------------------------------------------------------

using warren::json_to_table;
using warren::table_to_json;

// ---- parameters -----------------------------------------------------------------------------------

/// The commands behind set_global_parameter: one of them names the cluster.
std::vector<metadata::Command> put_global_parameter(const metadata::ParameterDef& parameter);
/// The command behind set_parameter; limits of vhosts and operator policies live elsewhere than
/// other parameters, but are set and shown as such.
/// Errors: invalid_argument (unknown component, not JSON, refused value), not_found (vhost).
Result<metadata::Command> put_parameter_command(const metadata::Catalogue& catalogue,
                                                const metadata::ParameterDef& parameter);
/// Errors: not_found.
Result<metadata::Command> delete_parameter_command(const metadata::Catalogue& catalogue,
                                                   std::string_view vhost,
                                                   std::string_view component,
                                                   std::string_view name);
/// All parameters with a vhost, limits of vhosts among them.
std::vector<metadata::ParameterDef> listed_parameters(const metadata::Catalogue& catalogue);

}  // namespace warren::broker
