//! Calls about the images of records.

use proto::v1;

use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { images:
    reads {
        /// What is said of the images of a record, the oldest first.
        list_images = LIST(ListImagesRequest) -> ListImagesResponse;
        /// One of them with its bytes.
        get_image = GET(GetImageRequest) -> GetImageResponse;
    }
    writes {
        /// Attaches an image to a record; an empty request id is filled in.
        attach_image = ATTACH(AttachImageRequest);
        /// Takes it off again.
        detach_image = DETACH(DetachImageRequest);
    }
}
