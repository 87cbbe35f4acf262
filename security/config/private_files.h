/* private_files.h -- removes the access of other users from existing files that hold secrets: event
 * rings, the metadata log and its snapshots. They may have been copied, restored, or written by an
 * earlier version. New ones are private from the start.
 *
 * The main programs call it at startup. A missing directory is not an error. A mode that cannot be
 * changed is a warning on stderr, which begins with `program`. */
#ifndef SECURITY_CONFIG_PRIVATE_FILES_H
#define SECURITY_CONFIG_PRIVATE_FILES_H

void private_files_protect_rings(const char *program, const char *directory);

/* `journal` is the name of the metadata log in the controller's `directory`. */
void private_files_protect_metadata(const char *program, const char *directory,
                                    const char *journal);

#endif
