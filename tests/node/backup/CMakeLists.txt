warren_test(backup_test DEPS warren_backup
            DEFINITIONS WARREN_KEPT_BACKUP="${CMAKE_CURRENT_SOURCE_DIR}/format-1.bak")
