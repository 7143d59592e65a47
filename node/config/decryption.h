#pragma once
// Decrypts the encrypted settings in a file of Erlang terms, with the passphrase that the file
// itself names.

#include <string>

#include "base/result.h"
#include "node/config/advanced.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

class FileSystem;
struct OptionSpec;

/// Replaces each `{encrypted, <<"...">>}` with its decrypted term and removes config_entry_decoder.
/// `read` loads the passphrase file, if one is named. Errors: invalid_argument with file and line.
Result<void> decrypt_settings(Term& all, const std::string& file, const ReadFile& read);

/// Returns the value of a line of rabbitmq.conf. A secret value of the form `encrypted:...` is
/// decrypted with the config_entry_decoder of the advanced file. `spec` may be null.
/// Errors: invalid_argument, io.
Result<std::string> plain_conf_value(const OptionSpec* spec, const std::string& value,
                                     const std::string& advanced_file, const FileSystem& files);

}  // namespace warren::config
