#pragma once
// The encrypted settings of a file of terms, with the passphrase that the file itself names.

#include <string>

#include "base/result.h"
#include "node/config/advanced.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// Puts the plain terms in the place of `{encrypted, <<"...">>}` and takes config_entry_decoder
/// out. `read` gets the file that may hold the passphrase. Errors: invalid_argument with file and
/// line.
Result<void> decrypt_settings(Term& all, const std::string& file, const ReadFile& read);

}  // namespace warren::config
