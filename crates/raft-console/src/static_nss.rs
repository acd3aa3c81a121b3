//! Host, user and group lookups in statically linked binaries.

/// Restricts name lookups to the files in `/etc` and to DNS in a statically linked binary. Call
/// this at the start of `main`. It is a no-op in other builds.
///
/// Otherwise glibc would load the NSS modules listed in `/etc/nsswitch.conf`, along with the
/// system's C library. A version mismatch would crash the process.
pub fn resolve_without_plugins() {
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    configure();
}

#[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
#[expect(unsafe_code, reason = "only the C library can configure its name lookups")]
fn configure() {
    use std::ffi::{c_char, c_int};
    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
    }
    for (database, services) in [
        (c"hosts", c"files dns"),
        (c"passwd", c"files"),
        (c"group", c"files"),
        (c"initgroups", c"files"),
    ] {
        // SAFETY: both arguments are constant, null-terminated strings.
        let status = unsafe { __nss_configure_lookup(database.as_ptr(), services.as_ptr()) };
        assert_eq!(status, 0, "the C library knows these names");
    }
}
