//! Host names in statically linked programs.

/// Lets a statically linked program resolve host names by `/etc/hosts` and DNS only. Call this function
/// at the beginning of `main`. Other programs do not need it, and it does nothing there.
///
/// The GNU C library would otherwise load the plugins that `/etc/nsswitch.conf` names, with the C library
/// of the system. If that has another version, the program crashes.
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
    // SAFETY: both arguments are constant strings that end with a null character.
    let failed = unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
    assert_eq!(failed, 0, "the C library knows these names");
}
