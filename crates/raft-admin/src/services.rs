//! Registers the gRPC services that are not on the request path. tonic's generic code for them is
//! large, and is compiled here.

mod lazy;

use raft_etcd::Backend;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::service::RoutesBuilder;
use tonic_reflection::pb::{v1, v1alpha};

use self::lazy::LazyService;

/// The names of the two reflection services. Many tools only support the older one.
pub const REFLECTION: [&str; 2] =
    [v1::server_reflection_server::SERVICE_NAME, v1alpha::server_reflection_server::SERVICE_NAME];

/// Adds etcd's services for members, maintenance and users, and returns their names.
pub fn add_etcd(backend: &Backend, routes: &mut RoutesBuilder) -> Vec<&'static str> {
    raft_etcd::add_admin_services(backend, routes)
}

/// Adds server reflection for the services with these names and descriptors.
pub fn add_reflection(
    routes: &mut RoutesBuilder,
    names: &[&'static str],
    descriptors: &[&'static [u8]],
) {
    const COMPILED: &str = "the descriptors are compiled into this binary";
    let builder = || {
        let mut builder =
            tonic_reflection::server::Builder::configure().include_reflection_service(false);
        for set in [v1::FILE_DESCRIPTOR_SET, v1alpha::FILE_DESCRIPTOR_SET].iter().chain(descriptors)
        {
            builder = builder.register_encoded_file_descriptor_set(set);
        }
        names.iter().fold(builder, |builder, name| builder.with_service_name(*name))
    };
    // Decoding the descriptors is expensive, and most nodes never get a reflection request.
    macro_rules! add {
        ($build:ident) => {
            let builder = builder();
            routes.add_service(LazyService::new(move || {
                let server = builder.$build().expect(COMPILED);
                let server = server.max_decoding_message_size(Backend::SHORT_MESSAGE_BYTES_MAX);
                server.accept_compressed(Gzip).send_compressed(Gzip)
            }));
        };
    }
    add!(build_v1);
    add!(build_v1alpha);
}
