//! The supported elliptic curves, found by name or by their explicit parameters, and ECDSA on them.

use ecdsa::EcdsaCurve;
use primeorder::elliptic_curve::sec1::{FromSec1Point, ToSec1Point};
use primeorder::elliptic_curve::{FieldBytes, PublicKey};
use primeorder::{AffinePoint, Field, PrimeCurveParams, PrimeField};

use super::more_curves;
use crate::ber::{BIT_STRING, Element, INTEGER, OCTET_STRING, OID, SEQUENCE, unsigned};
use crate::error::Parsed;
use crate::oid;

/// Takes the key's point, the digest, r and s.
type Verifier = fn(&[u8], &[u8], &[u8], &[u8]) -> bool;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Curve {
    pub name: &'static str,
    pub bits: u32,
    oid: &'static [u8],
    has_parameters: fn(&Parameters<'_>) -> bool,
    pub verify: Verifier,
}

impl PartialEq for Curve {
    fn eq(&self, other: &Self) -> bool {
        self.oid == other.oid
    }
}

impl Eq for Curve {}

const CURVES: [Curve; 10] = [
    Curve::of::<p256::NistP256>("P-256", oid::P256),
    Curve::of::<p384::NistP384>("P-384", oid::P384),
    Curve::of::<p521::NistP521>("P-521", oid::P521),
    Curve::of::<bp256::BrainpoolP256r1>("brainpoolP256r1", oid::BP256),
    Curve::of::<bp384::BrainpoolP384r1>("brainpoolP384r1", oid::BP384),
    Curve::of::<more_curves::bp512::Curve>("brainpoolP512r1", oid::BP512),
    Curve::of::<more_curves::bp224::Curve>("brainpoolP224r1", oid::BP224),
    Curve::of::<more_curves::bp320::Curve>("brainpoolP320r1", oid::BP320),
    Curve::of::<more_curves::p192::Curve>("P-192", oid::P192),
    Curve::of::<more_curves::p224::Curve>("P-224", oid::P224),
];

impl Curve {
    const fn of<C: PrimeCurveParams + EcdsaCurve>(name: &'static str, oid: &'static [u8]) -> Self
    where
        AffinePoint<C>: FromSec1Point<C> + ToSec1Point<C>,
    {
        Self { name, bits: C::Scalar::NUM_BITS, oid, has_parameters: has_parameters::<C>, verify: verify::<C> }
    }

    /// Reads ECParameters. `None` unless they name a supported curve or equal one in every number.
    pub fn read(parameters: Element<'_>) -> Parsed<Option<Self>> {
        match parameters.tag {
            OID => Ok(CURVES.into_iter().find(|curve| curve.oid == parameters.body)),
            SEQUENCE => Ok(Parameters::read(parameters)?
                .and_then(|it| CURVES.into_iter().find(|curve| (curve.has_parameters)(&it)))),
            _ => Ok(None),
        }
    }
}

/// Explicit parameters of a curve over a prime field, with a cofactor of one.
struct Parameters<'a> {
    prime: &'a [u8],
    a: &'a [u8],
    b: &'a [u8],
    generator: &'a [u8],
    order: &'a [u8],
}

impl<'a> Parameters<'a> {
    fn read(parameters: Element<'a>) -> Parsed<Option<Self>> {
        let mut fields = parameters.children();
        fields.read(INTEGER)?;
        let mut field = fields.read(SEQUENCE)?.children();
        if field.read(OID)?.body != oid::PRIME_FIELD {
            return Ok(None);
        }
        let prime = field.read(INTEGER)?.body;
        let mut equation = fields.read(SEQUENCE)?.children();
        let (a, b) = (equation.read(OCTET_STRING)?.body, equation.read(OCTET_STRING)?.body);
        equation.optional(BIT_STRING)?;
        let (generator, order) = (fields.read(OCTET_STRING)?.body, fields.read(INTEGER)?.body);
        let plain = fields.optional(INTEGER)?.is_none_or(|cofactor| unsigned(cofactor.body) == [1]);
        Ok(plain.then_some(Self { prime, a, b, generator, order }))
    }
}

fn has_parameters<C: PrimeCurveParams>(given: &Parameters<'_>) -> bool
where
    AffinePoint<C>: FromSec1Point<C> + ToSec1Point<C>,
{
    is_modulus::<C::FieldElement>(given.prime)
        && is_modulus::<C::Scalar>(given.order)
        && unsigned(given.a) == unsigned(C::EQUATION_A.to_repr().as_ref())
        && unsigned(given.b) == unsigned(C::EQUATION_B.to_repr().as_ref())
        && PublicKey::<C>::from_sec1_bytes(given.generator).is_ok_and(|it| *it.as_affine() == AffinePoint::GENERATOR)
}

fn is_modulus<F: PrimeField>(number: &[u8]) -> bool {
    // The field's largest element, -1, is the modulus minus one. The modulus is odd, so setting the lowest bit of that
    // element gives the modulus.
    let mut modulus = (-<F as Field>::ONE).to_repr();
    if let Some(last) = modulus.as_mut().last_mut() {
        *last |= 1;
    }
    unsigned(number) == unsigned(modulus.as_ref())
}

fn verify<C: PrimeCurveParams + EcdsaCurve>(point: &[u8], digest: &[u8], r: &[u8], s: &[u8]) -> bool
where
    AffinePoint<C>: FromSec1Point<C> + ToSec1Point<C>,
{
    let padded = |number: &[u8]| {
        let (number, mut bytes) = (unsigned(number), FieldBytes::<C>::default());
        let start = bytes.len().checked_sub(number.len())?;
        bytes[start..].copy_from_slice(number);
        Some(bytes)
    };
    let (Some(r), Some(s), Ok(key)) = (padded(r), padded(s), PublicKey::<C>::from_sec1_bytes(point)) else {
        return false;
    };
    ecdsa::Signature::<C>::from_scalars(r, s)
        .and_then(|signature| ecdsa::hazmat::verify_prehashed(&key.to_projective(), digest, &signature))
        .is_ok()
}
