// Reads QR codes with the camera.

import jsQR from 'jsqr';

const FRAME_INTERVAL_MS = 150;

/** Larger frames are scaled down to this width, which keeps decoding fast. */
const WIDTH_MAX = 720;

/**
 * Shows the camera in `video` and yields each code that it sees. The camera is released when the
 * caller stops reading or `signal` aborts.
 * @param {HTMLVideoElement} video
 * @param {AbortSignal} signal
 */
export async function* scan(video, signal) {
  const camera = await navigator.mediaDevices.getUserMedia({ video: { facingMode: 'environment' } });
  try {
    await Object.assign(video, { srcObject: camera, muted: true }).play();
    while (!signal.aborted) {
      const text = decodeFrame(video);
      if (text) yield text;
      await new Promise((resolve) => setTimeout(resolve, FRAME_INTERVAL_MS));
    }
  } finally {
    for (const track of camera.getTracks()) track.stop();
  }
}

/** @param {HTMLVideoElement} video */
function decodeFrame(video) {
  const width = Math.min(video.videoWidth, WIDTH_MAX);
  if (width === 0) return undefined;
  const height = Math.round((video.videoHeight * width) / video.videoWidth);
  const canvas = new OffscreenCanvas(width, height).getContext('2d', { willReadFrequently: true });
  canvas?.drawImage(video, 0, 0, width, height);
  return canvas && jsQR(canvas.getImageData(0, 0, width, height).data, width, height)?.data;
}
