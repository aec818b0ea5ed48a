//! The curves that have no released crate: their standard parameters (SEC 2, RFC 5639) on RustCrypto's generic arithmetic.

/// Declares a curve of prime order. The moduli have the full width of `uint`. The small number after each
/// one is a quadratic non-residue, which square roots need.
macro_rules! curve {
    ($module:ident, $uint:ident, $bytes:ident, p: ($p:literal, $p_residue:literal), n: ($n:literal, $n_residue:literal),
     a: $a:literal, b: $b:literal, x: $x:literal, y: $y:literal) => {
        #[allow(deprecated, reason = "inside primefield's macros")]
        pub(super) mod $module {
            use primeorder::elliptic_curve::{self, bigint::Odd, bigint::$uint, hazmat::FieldArithmetic};
            use primeorder::{PrimeCurveParams, mul_backend, point_arithmetic};

            #[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
            pub struct Curve;

            const ORDER: Odd<$uint> = Odd::<$uint>::from_be_hex($n);

            impl elliptic_curve::Curve for Curve {
                type FieldBytesSize = elliptic_curve::consts::$bytes;
                type Uint = $uint;
                const ORDER: Odd<$uint> = ORDER;
            }

            impl elliptic_curve::PrimeCurve for Curve {}

            impl elliptic_curve::CurveArithmetic for Curve {
                type AffinePoint = primeorder::AffinePoint<Self>;
                type ProjectivePoint = primeorder::ProjectivePoint<Self>;
                type Scalar = scalar::Scalar;
            }

            impl FieldArithmetic for Curve {
                type FieldElement = field::Element;
            }

            impl PrimeCurveParams for Curve {
                type PointArithmetic = point_arithmetic::EquationAIsGeneric;
                type Backend = mul_backend::VariableOnly;
                const EQUATION_A: field::Element = field::Element::from_hex_vartime($a);
                const EQUATION_B: field::Element = field::Element::from_hex_vartime($b);
                const GENERATOR: (field::Element, field::Element) =
                    (field::Element::from_hex_vartime($x), field::Element::from_hex_vartime($y));
            }

            impl ecdsa::EcdsaCurve for Curve {
                const NORMALIZE_S: bool = false;
            }

            mod field {
                use primeorder::elliptic_curve::subtle::{Choice, ConstantTimeEq, CtOption};
                use primeorder::elliptic_curve::{bigint::$uint, ff::PrimeField, ops::BatchInvert};

                primefield::monty_field_params! {
                    name: Params, modulus: $p, uint: $uint, byte_order: primefield::ByteOrder::BigEndian,
                    multiplicative_generator: $p_residue, doc: "The field's modulus"
                }
                primefield::monty_field_element! { name: Element, params: Params, uint: $uint, doc: "A coordinate" }
                primefield::monty_field_arithmetic! { name: Element, params: Params, uint: $uint }

                impl BatchInvert for Element {}
            }

            mod scalar {
                use primeorder::elliptic_curve::scalar::{FromUintUnchecked, IsHigh};
                use primeorder::elliptic_curve::subtle::{Choice, ConstantTimeEq, ConstantTimeGreater, CtOption};
                use primeorder::elliptic_curve::{self, FieldBytes, bigint::$uint, ff::PrimeField, ops::Reduce};
                use primeorder::wnaf;

                use super::{Curve, ORDER};

                primefield::monty_field_params! {
                    name: Params, modulus: $n, uint: $uint, byte_order: primefield::ByteOrder::BigEndian,
                    multiplicative_generator: $n_residue, doc: "The group's order"
                }
                primefield::monty_field_element! { name: Scalar, params: Params, uint: $uint, doc: "A scalar" }
                primefield::monty_field_arithmetic! { name: Scalar, params: Params, uint: $uint }
                elliptic_curve::scalar_impls!(Curve, Scalar);
                wnaf::impl_wnaf_size_for_scalar!(Scalar);

                // `monty_field_reduce!` needs a scalar that fills its integer.
                impl Reduce<$uint> for Scalar {
                    fn reduce(uint: &$uint) -> Self {
                        Self(Reduce::reduce(uint))
                    }
                }

                impl Reduce<FieldBytes<Curve>> for Scalar {
                    fn reduce(bytes: &FieldBytes<Curve>) -> Self {
                        Self::reduce(&elliptic_curve::field::bytes_to_uint::<Curve>(bytes))
                    }
                }

                impl AsRef<Scalar> for Scalar {
                    fn as_ref(&self) -> &Scalar {
                        self
                    }
                }

                impl FromUintUnchecked for Scalar {
                    type Uint = $uint;

                    fn from_uint_unchecked(uint: $uint) -> Self {
                        Self::from_uint_unchecked(uint)
                    }
                }

                impl IsHigh for Scalar {
                    fn is_high(&self) -> Choice {
                        self.to_canonical().ct_gt(&ORDER.as_ref().shr_vartime(1))
                    }
                }
            }
        }
    };
}

curve! {
    p192, U192, U24,
    p: ("fffffffffffffffffffffffffffffffeffffffffffffffff", 11),
    n: ("ffffffffffffffffffffffff99def836146bc9b1b4d22831", 3),
    a: "fffffffffffffffffffffffffffffffefffffffffffffffc",
    b: "64210519e59c80e70fa7e9ab72243049feb8deecc146b9b1",
    x: "188da80eb03090f67cbf20eb43a18800f4ff0afd82ff1012",
    y: "07192b95ffc8da78631011ed6b24cdd573f977a11e794811"
}

curve! {
    p224, U256, U28,
    p: ("00000000ffffffffffffffffffffffffffffffff000000000000000000000001", 11),
    n: ("00000000ffffffffffffffffffffffffffff16a2e0b8f03e13dd29455c5c2a3d", 2),
    a: "fffffffffffffffffffffffffffffffefffffffffffffffffffffffe",
    b: "b4050a850c04b3abf54132565044b0b7d7bfd8ba270b39432355ffb4",
    x: "b70e0cbd6bb4bf7f321390b94a03c1d356c21122343280d6115c1d21",
    y: "bd376388b5f723fb4c22dfe6cd4375a05a07476444d5819985007e34"
}

curve! {
    bp224, U256, U28,
    p: ("00000000d7c134aa264366862a18302575d1d787b09f075797da89f57ec8c0ff", 3),
    n: ("00000000d7c134aa264366862a18302575d0fb98d116bc4b6ddebca3a5a7939f", 3),
    a: "68a5e62ca9ce6c1c299803a6c1530b514e182ad8b0042a59cad29f43",
    b: "2580f63ccfe44138870713b1a92369e33e2135d266dbb372386c400b",
    x: "0d9029ad2c7e5cf4340823b2a87dc68c9e4ce3174c1e6efdee12c07d",
    y: "58aa56f772c0726f24c6b89e4ecdac24354b9e99caa3f6d3761402cd"
}

curve! {
    bp320, U384, U40,
    p: ("0000000000000000d35e472036bc4fb7e13c785ed201e065f98fcfa6f6f40def4f92b9ec7893ec28fcd412b1f1b32e27", 5),
    n: ("0000000000000000d35e472036bc4fb7e13c785ed201e065f98fcfa5b68f12a32d482ec7ee8658e98691555b44c59311", 3),
    a: "3ee30b568fbab0f883ccebd46d3f3bb8a2a73513f5eb79da66190eb085ffa9f492f375a97d860eb4",
    b: "520883949dfdbc42d3ad198640688a6fe13f41349554b49acc31dccd884539816f5eb4ac8fb1f1a6",
    x: "43bd7e9afb53d8b85289bcc48ee5bfe6f20137d10a087eb6e7871e2a10a599c710af8d0d39e20611",
    y: "14fdd05545ec1cc8ab4093247f77275e0743ffed117182eaa9c77877aaac6ac7d35245d1692e8ee1"
}

curve! {
    bp512, U512, U64,
    p: ("aadd9db8dbe9c48b3fd4e6ae33c9fc07cb308db3b3c9d20ed6639cca703308717d4d9b009bc66842aecda12ae6a380e62881ff2f2d82c68528aa6056583a48f3", 2),
    n: ("aadd9db8dbe9c48b3fd4e6ae33c9fc07cb308db3b3c9d20ed6639cca70330870553e5c414ca92619418661197fac10471db1d381085ddaddb58796829ca90069", 7),
    a: "7830a3318b603b89e2327145ac234cc594cbdd8d3df91610a83441caea9863bc2ded5d5aa8253aa10a2ef1c98b9ac8b57f1117a72bf2c7b9e7c1ac4d77fc94ca",
    b: "3df91610a83441caea9863bc2ded5d5aa8253aa10a2ef1c98b9ac8b57f1117a72bf2c7b9e7c1ac4d77fc94cadc083e67984050b75ebae5dd2809bd638016f723",
    x: "81aee4bdd82ed9645a21322e9c4c6a9385ed9f70b5d916c1b43b62eef4d0098eff3b1f78e2d0d48d50d1687b93b97d5f7c6d5047406a5e688b352209bcb9f822",
    y: "7dde385d566332ecc0eabfa9cf7822fdf209f70024a57b1aa000c55b881f8111b2dcde494a5f485e5bca4bd88a2763aed1ca2b2fa8f0540678cd1e0f3ad80892"
}
