// `firebase/ai` and `firebase/vertexai`. Apps create models at start-up, so only a prompt fails.

import { failures, handleGetter } from './service.js';

export { FirebaseError as AIError } from '../firestore/error.js';
export * from './ai-constants.js';

const { rejecting } = failures('ai', 'a model server');

export class Backend {}
export class AgentPlatformBackend extends Backend {}
export class GoogleAIBackend extends Backend {}
export class VertexAIBackend extends Backend {}

/** Describes a response. It is never sent. */
export class Schema {
  /** @param {object} [fields] */
  constructor(fields) {
    Object.assign(this, fields);
  }

  static anyOf = (fields = {}) => new AnyOfSchema(fields);
  static array = (fields = {}) => new ArraySchema({ ...fields, type: 'array' });
  static boolean = (fields = {}) => new BooleanSchema({ ...fields, type: 'boolean' });
  static integer = (fields = {}) => new IntegerSchema({ ...fields, type: 'integer' });
  static number = (fields = {}) => new NumberSchema({ ...fields, type: 'number' });
  static object = (fields = {}) => new ObjectSchema({ ...fields, type: 'object' });
  static string = (fields = {}) => new StringSchema({ ...fields, type: 'string' });
  static enumString = Schema.string;
}
export class AnyOfSchema extends Schema {}
export class ArraySchema extends Schema {}
export class BooleanSchema extends Schema {}
export class IntegerSchema extends Schema {}
export class NumberSchema extends Schema {}
export class ObjectSchema extends Schema {}
export class StringSchema extends Schema {}

export class ChatSessionBase {
  getHistory = async () => [];
  sendMessage = rejecting('sendMessage');
  sendMessageStream = rejecting('sendMessageStream');
}
export class ChatSession extends ChatSessionBase {}

/** No call returns an instance. */
export class LiveSession {}

export class AIModel {}

export class GenerativeModel extends AIModel {
  countTokens = rejecting('countTokens');
  generateContent = rejecting('generateContent');
  generateContentStream = rejecting('generateContentStream');
  initializeDeviceModel = rejecting('initializeDeviceModel');
  startChat = () => new ChatSession();
}

export class TemplateGenerativeModel extends GenerativeModel {}

export class LiveGenerativeModel extends AIModel {
  connect = rejecting('connect');
}

export class ImagenModel extends AIModel {
  generateImages = rejecting('generateImages');
}

export const getAI = handleGetter('getAI');
export const getVertexAI = handleGetter('getVertexAI');
export const getGenerativeModel = () => new GenerativeModel();
export const getImagenModel = () => new ImagenModel();
export const getLiveGenerativeModel = () => new LiveGenerativeModel();
export const getTemplateGenerativeModel = () => new TemplateGenerativeModel();
export const startAudioConversation = rejecting('startAudioConversation');
