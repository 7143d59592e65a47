#pragma once
// advanced.config and the old rabbitmq.config: the common part of their Erlang terms, as option
// lines.

#include <string>
#include <string_view>
#include <vector>

#include <functional>

#include "base/result.h"
#include "node/config/config.h"
#include "node/config/formats/conf_file.h"

namespace warren::config {

/// What a file of terms says, in the words of rabbitmq.conf.
struct AdvancedText {
  std::vector<ConfLine> lines;
  std::vector<std::string> replaces;  ///< `$` options that the file gives anew as a whole
  std::vector<std::string> notes;
};

using ReadFile = std::function<Result<std::string>(const std::string& path)>;

/// Reads `[{rabbit, [{key, value}, ...]}, {app, [...]}].` {encrypted, ...} is decrypted as config_entry_decoder says;
/// `read` gets the file that may hold its passphrase.
/// Errors: invalid_argument with file and line for text that is no such term, unsupported for a
///         setting of `rabbit` that has no counterpart here.
///         With `faults`, a faulty setting is added there and left out instead.
Result<AdvancedText> parse_advanced(std::string_view text, const std::string& file, const ReadFile& read = {},
                                    std::vector<Error>* faults = nullptr);

/// `config` with one setting of `rabbit` changed while the node runs, as Erlang's application:set_env does it.
/// `value` is a term. Errors: as parse_advanced; not_found, invalid_argument as Config::set; unsupported for what is
/// read at the start only.
Result<Config> with_env(Config config, const std::string& key, const std::string& value);

}  // namespace warren::config
