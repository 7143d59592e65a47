#pragma once
// The objects that a node creates when it starts: the definitions of its files, those of a server,
// and on the first start the default virtual host and user.

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/broker/broker.h"
#include "node/broker/definitions/definitions.h"
#include "node/config/settings.h"

namespace warren::config {
struct RemoteDefinitionsSettings;
}
namespace warren::outbound {
class HttpClient;
struct HttpResponse;
}  // namespace warren::outbound

namespace warren::server {

class Loop;

/// Owner: the app, while it starts. The destructor abandons the remaining work.
class InitialDefinitions {
 public:
  struct Links {
    Loop& loop;
    broker::Broker& broker;
    broker::BrokerEnv& env;
    Logger& log;
    const config::Settings& settings;
    const config::RemoteDefinitionsSettings* remote;  ///< may be null
  };
  using Done = std::function<void(Result<void>)>;

  /// `done` is called once after start(), and may destroy this object.
  InitialDefinitions(const Links& links, Done done);
  ~InitialDefinitions();
  InitialDefinitions(const InitialDefinitions&) = delete;
  InitialDefinitions& operator=(const InitialDefinitions&) = delete;

  void start() { load_next(); }

 private:
  void load_next();
  void download();
  void downloaded(const Result<outbound::HttpResponse>& answer);
  broker::ImportOptions import_options(const std::string& source) const;
  void apply(const std::string& source, std::vector<metadata::Command> commands,
             const broker::ImportOptions& options);
  void create_defaults();
  /// Returns a callback that runs `then` from the loop, unless this object has gone by then.
  std::function<void(const Result<void>&)> later(Done then) const;
  void finish(Result<void> result);

  const Links links_;
  Done done_;
  const bool fresh_;  ///< the catalogue was empty
  std::size_t next_{0};
  std::unique_ptr<outbound::HttpClient> client_;
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
