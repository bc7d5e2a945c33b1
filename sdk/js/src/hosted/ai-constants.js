// The enumerations of `firebase/ai`.

import { enumeration, toKebabCase } from './service.js';

/** @param {string} name */
const toLowerCase = (name) => name.toLowerCase();

/** @param {string} name */
const toCamelCase = (name) => toLowerCase(name).replace(/_(.)/g, (_, next) => next.toUpperCase());

export const POSSIBLE_ROLES = ['user', 'model', 'function', 'system'];

export const AIErrorCode = enumeration(`ERROR REQUEST_ERROR RESPONSE_ERROR FETCH_ERROR
  SESSION_CLOSED INVALID_CONTENT API_NOT_ENABLED INVALID_SCHEMA NO_API_KEY NO_APP_ID NO_MODEL
  NO_PROJECT_ID PARSE_FAILED UNSUPPORTED`, toKebabCase);
export const BackendType = enumeration('AGENT_PLATFORM VERTEX_AI GOOGLE_AI');
export const BlockReason = enumeration('SAFETY OTHER BLOCKLIST PROHIBITED_CONTENT');
export const FinishReason = enumeration(`STOP MAX_TOKENS SAFETY RECITATION OTHER BLOCKLIST
  PROHIBITED_CONTENT SPII MALFORMED_FUNCTION_CALL IMAGE_SAFETY IMAGE_PROHIBITED_CONTENT IMAGE_OTHER
  NO_IMAGE IMAGE_RECITATION LANGUAGE UNEXPECTED_TOOL_CALL TOO_MANY_TOOL_CALLS
  MISSING_THOUGHT_SIGNATURE MALFORMED_RESPONSE`);
export const FunctionCallingMode = enumeration('AUTO ANY NONE');
export const HarmBlockMethod = enumeration('SEVERITY PROBABILITY');
export const HarmBlockThreshold = enumeration(`BLOCK_LOW_AND_ABOVE BLOCK_MEDIUM_AND_ABOVE
  BLOCK_ONLY_HIGH BLOCK_NONE OFF`);
export const HarmCategory = enumeration(`HARM_CATEGORY_HATE_SPEECH HARM_CATEGORY_SEXUALLY_EXPLICIT
  HARM_CATEGORY_HARASSMENT HARM_CATEGORY_DANGEROUS_CONTENT`);
export const HarmProbability = enumeration('NEGLIGIBLE LOW MEDIUM HIGH');
export const HarmSeverity = enumeration(`HARM_SEVERITY_NEGLIGIBLE HARM_SEVERITY_LOW
  HARM_SEVERITY_MEDIUM HARM_SEVERITY_HIGH HARM_SEVERITY_UNSUPPORTED`);
export const ImageConfigAspectRatio = enumeration(
  `SQUARE_1x1 PORTRAIT_9x16 LANDSCAPE_16x9 PORTRAIT_3x4 LANDSCAPE_4x3 PORTRAIT_2x3 LANDSCAPE_3x2
  PORTRAIT_4x5 LANDSCAPE_5x4 PORTRAIT_1x4 LANDSCAPE_4x1 PORTRAIT_1x8 LANDSCAPE_8x1 ULTRAWIDE_21x9`,
  (name) => name.split('_')[1].replace('x', ':'),
);
export const ImageConfigImageSize = enumeration(
  'SIZE_512 SIZE_1K SIZE_2K SIZE_4K',
  (name) => name.split('_')[1],
);
export const InferenceMode = enumeration(`PREFER_ON_DEVICE ONLY_ON_DEVICE ONLY_IN_CLOUD
  PREFER_IN_CLOUD`, toLowerCase);
export const InferenceSource = enumeration('ON_DEVICE IN_CLOUD', toLowerCase);
export const Language = { UNSPECIFIED: 'LANGUAGE_UNSPECIFIED', PYTHON: 'PYTHON' };
export const LiveResponseType = enumeration(`SERVER_CONTENT TOOL_CALL TOOL_CALL_CANCELLATION
  GOING_AWAY_NOTICE SESSION_RESUMPTION_UPDATE`, toCamelCase);
export const Modality = enumeration('MODALITY_UNSPECIFIED TEXT IMAGE VIDEO AUDIO DOCUMENT');
export const Outcome = enumeration(
  'UNSPECIFIED OK FAILED DEADLINE_EXCEEDED',
  (name) => `OUTCOME_${name}`,
);
export const ResponseModality = enumeration('TEXT IMAGE AUDIO');
export const SchemaType = enumeration('STRING NUMBER INTEGER BOOLEAN ARRAY OBJECT', toLowerCase);
export const ThinkingLevel = enumeration('MINIMAL LOW MEDIUM HIGH');
export const URLRetrievalStatus = enumeration(`URL_RETRIEVAL_STATUS_UNSPECIFIED
  URL_RETRIEVAL_STATUS_SUCCESS URL_RETRIEVAL_STATUS_ERROR URL_RETRIEVAL_STATUS_PAYWALL
  URL_RETRIEVAL_STATUS_UNSAFE`);
