//! Calls about the images of records.

use crate::macros::calls;

calls! { images:
    reads {
        /// The metadata of a record's images, oldest first.
        list_images = LIST(ListImagesRequest) -> ListImagesResponse;
        /// One image with its content.
        get_image = GET(GetImageRequest) -> GetImageResponse;
    }
    writes {
        /// Attaches an image to a record; an empty request id is filled in.
        attach_image = ATTACH(AttachImageRequest);
        /// Detaches an image from a record.
        detach_image = DETACH(DetachImageRequest);
    }
}
