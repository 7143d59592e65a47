# Lays down one tree: program, names, man pages, completion, unit, logrotate. Runs within `cmake --install`.
# Given: WARREN_SOURCE, WARREN_PROGRAM, WARREN_VERSION, WARREN_STRIP, WARREN_EMULATOR (runs programs for another
# processor; mostly empty) and the directories of GNUInstallDirs.

set(tools rabbitmqctl rabbitmq-diagnostics rabbitmq-plugins rabbitmq-queues rabbitmq-streams rabbitmq-upgrade)
set(prefix ${CMAKE_INSTALL_PREFIX})
set(here ${WARREN_SOURCE}/deploy/install)
set(root $ENV{DESTDIR})
if(prefix STREQUAL "/usr")  # a system install: settings and units go to their standard paths
  set(etc /etc)
  set(units /lib/systemd/system)
else()
  set(etc ${prefix}/${SYSCONFDIR})
  set(units ${prefix}/lib/systemd/system)
endif()
set(sbin ${prefix}/${SBINDIR})
set(at @)
set(man ${prefix}/${MANDIR})
set(share ${prefix}/${DATADIR})

if(NOT EXISTS ${WARREN_PROGRAM})
  message(FATAL_ERROR "${WARREN_PROGRAM} is not built yet: cmake --build the build folder, or deploy/up --build-only")
endif()

# make_file(<template> <path>): fills @NAMES@ in and writes it below DESTDIR.
function(make_file template path)
  configure_file(${here}/${template} ${root}${path} @ONLY)
  message(STATUS "Installing: ${root}${path}")
endfunction()

# ask(<variable> <program name> <words...>): captures the program's output, run in a neutral environment.
function(ask variable name)
  set(emulator ${WARREN_EMULATOR})
  if(name STREQUAL "rabbitmqadmin")  # a script
    set(emulator)
  endif()
  execute_process(
    COMMAND env -i HOME=/nonexistent RABBITMQ_CONF_ENV_FILE=/dev/null ${emulator} ${root}${sbin}/${name} ${ARGN}
    OUTPUT_VARIABLE text ERROR_VARIABLE problem RESULT_VARIABLE code)
  if(NOT code EQUAL 0)
    message(FATAL_ERROR "${name} ${ARGN}: ${code}\n${problem}")
  endif()
  set(${variable} "${text}" PARENT_SCOPE)
endfunction()

file(INSTALL DESTINATION ${prefix}/lib/warren TYPE PROGRAM FILES ${WARREN_PROGRAM} ${WARREN_PROGRAM}-ctl)
if(WARREN_STRIP)
  # The server keeps its symbol table, from which the report of a crash takes the names of functions.
  execute_process(COMMAND ${WARREN_STRIP} --strip-debug --remove-section=.comment --remove-section=.note
    ${root}${prefix}/lib/warren/warren COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${WARREN_STRIP} --remove-section=.comment --remove-section=.note
    ${root}${prefix}/lib/warren/warren-ctl COMMAND_ERROR_IS_FATAL ANY)
endif()
file(MAKE_DIRECTORY ${root}${sbin})
file(RELATIVE_PATH program ${sbin} ${prefix}/lib/warren/warren)
foreach(name warren rabbitmq-server)
  file(CREATE_LINK ${program} ${root}${sbin}/${name} SYMBOLIC)
endforeach()
foreach(name ${tools})
  file(CREATE_LINK ${program}-ctl ${root}${sbin}/${name} SYMBOLIC)
endforeach()

file(INSTALL DESTINATION ${sbin} TYPE PROGRAM FILES ${here}/rabbitmqadmin)

# Man pages: each program's description is given here, and its commands come from its own help.
set(about_rabbitmqctl "command line tool of the message broker")
set(about_rabbitmq-diagnostics "looks at a node: health checks, status, listeners")
set(about_rabbitmq-plugins "switches parts of the server on and off")
set(about_rabbitmq-queues "places copies and leaders of queues")
set(about_rabbitmq-streams "looks at streams")
set(about_rabbitmq-upgrade "takes a node out of service and back")
foreach(NAME ${tools} rabbitmqadmin)
  string(TOUPPER ${NAME} TITLE)
  set(ABOUT ${about_${NAME}})
  ask(HELP ${NAME} help)
  string(REPLACE "\\" "\\e" HELP "${HELP}")
  string(REPLACE "-" "\\-" HELP "${HELP}")
  string(REGEX REPLACE "\n([.'])" "\n\\\\&\\1" HELP "${HELP}")
  if(NAME STREQUAL "rabbitmqadmin")
    make_file(rabbitmqadmin.8.in ${man}/man8/${NAME}.8)
  else()
    make_file(tool.8.in ${man}/man8/${NAME}.8)
  endif()
endforeach()
make_file(rabbitmq-server.8.in ${man}/man8/rabbitmq-server.8)
make_file(rabbitmq-env.conf.5.in ${man}/man5/rabbitmq-env.conf.5)

ask(SCRIPT rabbitmqctl autocomplete --bash)
file(WRITE ${root}${share}/bash-completion/completions/rabbitmqctl "${SCRIPT}")
foreach(name ${tools})
  if(NOT name STREQUAL "rabbitmqctl")
    file(CREATE_LINK rabbitmqctl ${root}${share}/bash-completion/completions/${name} SYMBOLIC)
  endif()
endforeach()
make_file(completion.zsh.in ${share}/zsh/vendor-completions/_rabbitmqctl)
make_file(completion.fish.in ${share}/fish/vendor_completions.d/rabbitmqctl.fish)

make_file(rabbitmq-server.service.in ${units}/rabbitmq-server.service)
make_file(warren-backup.service.in ${units}/warren-backup.service)
file(INSTALL DESTINATION ${units} TYPE FILE FILES ${here}/warren-backup.timer)
file(INSTALL DESTINATION ${prefix}/lib/warren TYPE PROGRAM FILES ${here}/scheduled-backup)
file(INSTALL DESTINATION ${etc}/logrotate.d TYPE FILE FILES ${here}/logrotate RENAME rabbitmq-server)
file(INSTALL DESTINATION ${etc}/default TYPE FILE FILES ${here}/default RENAME rabbitmq-server)
file(INSTALL DESTINATION ${prefix}/${DOCDIR} TYPE FILE FILES ${WARREN_SOURCE}/LICENSE ${WARREN_SOURCE}/README.md)
file(INSTALL DESTINATION ${prefix}/${DOCDIR} TYPE DIRECTORY FILES ${WARREN_SOURCE}/docs
     FILES_MATCHING PATTERN "*.md" PATTERN "*.png" PATTERN "*.json")
# The manual and the README link to these pages.
foreach(page CONTRIBUTING.md deploy/kubernetes/from-bitnami.md node/broker/README.md node/broker/fairness/README.md
             node/control/control-methods.md storage/disc/bodies/README.md tests/README.md)
  get_filename_component(folder ${prefix}/${DOCDIR}/${page} DIRECTORY)
  file(INSTALL DESTINATION ${folder} TYPE FILE FILES ${WARREN_SOURCE}/${page})
endforeach()
