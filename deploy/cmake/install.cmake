# `cmake --install BUILD [--prefix P]` runs deploy/install/layout.cmake, which places the files. It runs at install time,
# because the prefix and DESTDIR are known only then.
include(GNUInstallDirs)
install(CODE "
  set(WARREN_SOURCE \"${CMAKE_SOURCE_DIR}\")
  set(WARREN_PROGRAM \"${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/warren\")
  set(WARREN_VERSION \"${PROJECT_VERSION}\")
  set(WARREN_STRIP \"${CMAKE_STRIP}\")
  set(WARREN_EMULATOR \"${CMAKE_CROSSCOMPILING_EMULATOR}\")
  set(SBINDIR \"${CMAKE_INSTALL_SBINDIR}\")
  set(DATADIR \"${CMAKE_INSTALL_DATADIR}\")
  set(MANDIR \"${CMAKE_INSTALL_MANDIR}\")
  set(DOCDIR \"${CMAKE_INSTALL_DOCDIR}\")
  set(SYSCONFDIR \"${CMAKE_INSTALL_SYSCONFDIR}\")
  include(\"${CMAKE_SOURCE_DIR}/deploy/install/layout.cmake\")")
