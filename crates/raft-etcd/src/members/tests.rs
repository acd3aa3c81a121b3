//! Permissions for membership changes.

use raft_api::etcd::cluster_client::ClusterClient;
use raft_kv::auth::Rights;

use super::*;
use crate::testing::Fixture;

#[tokio::test]
async fn membership_change_needs_full_permissions() {
    let fixture = Fixture::start();
    let mut client = ClusterClient::new(fixture.routes.clone());
    let all_keys = Rights::limited(&[""], &[""]);
    // The in-memory node rejects every change that reaches it.
    for (permissions, code) in [(all_keys, Code::PermissionDenied), (Rights::All, Code::NotFound)] {
        let add = fixture.request_as(permissions.clone(), MemberAddRequest::default());
        assert_eq!(client.member_add(add).await.unwrap_err().code(), code);
        let remove = fixture.request_as(permissions.clone(), MemberRemoveRequest::default());
        assert_eq!(client.member_remove(remove).await.unwrap_err().code(), code);
        let update = fixture.request_as(permissions.clone(), MemberUpdateRequest::default());
        assert_eq!(client.member_update(update).await.unwrap_err().code(), code);
        let promote = fixture.request_as(permissions.clone(), MemberPromoteRequest::default());
        assert_eq!(client.member_promote(promote).await.unwrap_err().code(), code);
        let list = fixture.request_as(permissions, MemberListRequest::default());
        assert_eq!(client.member_list(list).await.unwrap().into_inner().members.len(), 1);
    }
}
