warren_test(backup_test DEPS warren_backup TOGETHER)
target_compile_definitions(backup_test PRIVATE WARREN_KEPT_BACKUP="${CMAKE_CURRENT_SOURCE_DIR}/format-1.bak")
