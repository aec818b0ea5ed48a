//! The policies' decisions on records that a caller may have been granted [by their list](model::access::lists). The
//! policies know nothing of lists, so they decide on such a record as if the caller had its dataset and were one of its
//! owner's members. All their other rules apply.

use access::{Act, Object};
use model::access::lists;
use model::records::record::RecordHeader;

use crate::gate::cut::Visibility;
use crate::gate::{Admitted, Gate};
use crate::runtime::error::ApiError;

impl Gate {
    /// Like [`Self::may`], for a stored record.
    pub fn may_on(&self, admitted: &Admitted, act: Act, header: &RecordHeader) -> Result<(), ApiError> {
        let object = Object::of(header);
        if self.list_allows(admitted, act, header, &object) { Ok(()) } else { self.may(admitted, act, object) }
    }

    /// Like [`Self::would_open`], for a stored record.
    pub fn would_read(&self, admitted: &Admitted, header: &RecordHeader) -> bool {
        let object = Object::of(header);
        self.list_allows(admitted, Act::Read, header, &object) || self.would_open(admitted, object)
    }

    /// Whether the grant of a record's list allows an action on it. It allows no change.
    pub fn list_allows(&self, admitted: &Admitted, act: Act, header: &RecordHeader, object: &Object) -> bool {
        let Visibility::Gated { grants, .. } = &admitted.visibility else { return false };
        matches!(act, Act::Read | Act::Print | Act::Export)
            && lists::of(header).is_some_and(|list| grants.has_list(&header.owner, list))
            && self.would_allow_if_granted(admitted, act, object.clone())
    }

    /// Whether the policies would allow an action on a record if the caller had been granted its list.
    pub(crate) fn would_allow_if_granted(&self, admitted: &Admitted, act: Act, object: Object) -> bool {
        let Some((authority, on)) = self.authority().zip(admitted.authorised.as_ref()) else { return false };
        authority.would_allow_as_member(on, &admitted.caller, act, object, admitted.at)
    }
}
