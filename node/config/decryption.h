#pragma once
// Decrypts the encrypted settings in a file of Erlang terms, with the passphrase that the file
// itself names.

#include <string>

#include "base/result.h"
#include "node/config/advanced.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// Replaces each `{encrypted, <<"...">>}` with its decrypted term and removes config_entry_decoder.
/// `read` loads the passphrase file, if one is named. Errors: invalid_argument with file and line.
Result<void> decrypt_settings(Term& all, const std::string& file, const ReadFile& read);

}  // namespace warren::config
