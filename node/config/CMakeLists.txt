warren_room(warren_config DEPS warren_base spdlog::spdlog OpenSSL::Crypto FOLDERS formats logging options)
